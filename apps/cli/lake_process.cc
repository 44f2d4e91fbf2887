#include "cli/lake_process.h"

#include <fstream>
#include <system_error>

#include <fmt/format.h>
#include <unistd.h>

#include "cli/login/password_cache.h"
#include "cli/stop_signals.h"
#include "process/executable.h"

namespace strom::app {

std::vector<std::string> own_command_line() {
  std::ifstream file("/proc/self/cmdline", std::ios::binary);
  std::vector<std::string> words;
  std::string word;
  std::getline(file, word, '\0');
  while (std::getline(file, word, '\0')) words.push_back(word);
  return words;
}

Error exec_strom_lake(const std::vector<std::string>& arguments) {
  auto path = process::find_strom_lake();
  if (!path.ok()) return path.error();
  std::vector<std::string> words = arguments;
  std::vector<char*> argv{path->data()};
  for (std::string& word : words) argv.push_back(word.data());
  argv.push_back(nullptr);
  hand_over_password();
  std::fflush(nullptr);
  hold_stop_signals_for_exec();
  execv(path->c_str(), argv.data());
  const int reason = errno;
  end_process_1_on_stop_signals();
  return make_error(ErrorCode::kLakeStorageNotConfigured, "cannot run {}: {}", *path,
                    std::generic_category().message(reason));
}

Command add_strom_lake_command(CLI::App& app, const std::string& name, const std::string& description) {
  CLI::App* command = app.add_subcommand(name, description);
  command->prefix_command();
  command->set_help_flag();
  return [command, name] {
    std::vector<std::string> arguments = command->remaining();
    arguments.insert(arguments.begin(), name);
    fmt::print(stderr, "strom {}: {}\n", name, exec_strom_lake(arguments).message);
    return 1;
  };
}

}  // namespace strom::app
