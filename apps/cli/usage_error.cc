#include "cli/usage_error.h"

#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/display_text.h"
#include "base/options_dynamic.h"
#include "text/nearest_name.h"

namespace strom::app {

namespace {

std::vector<std::string> visible_subcommand_names(const CLI::App& command) {
  std::vector<std::string> names;
  for (const CLI::App* one : command.get_subcommands([](const CLI::App*) { return true; })) {
    if (one->get_group().empty()) continue;
    names.push_back(one->get_name());
    names.insert(names.end(), one->get_aliases().begin(), one->get_aliases().end());
  }
  return names;
}

std::vector<std::string> visible_option_names(const CLI::App& command) {
  std::vector<std::string> names;
  for (const CLI::Option* option : command.get_options()) {
    if (option->get_group().empty()) continue;
    for (const std::string& name : option->get_lnames()) names.push_back("--" + name);
  }
  return names;
}

std::string describe_unknown_word(const CLI::App& command, const std::string& word) {
  if (word.size() > 1 && word[0] == '-' && (word[1] < '0' || word[1] > '9')) {
    // The value is left out, since it may be a secret.
    const std::string option = word.substr(0, word.find('='));
    const auto nearest = text::nearest_name(option, visible_option_names(command));
    return fmt::format("unknown option '{}'{}", excerpt(option),
                       nearest ? fmt::format("; did you mean '{}'?", *nearest) : std::string());
  }
  if (word.contains("://") && is_secret_setting("", word)) return "unexpected URL with a password";
  const std::vector<std::string> names = visible_subcommand_names(command);
  if (names.empty()) return fmt::format("unexpected argument '{}'", excerpt(word));
  if (const auto nearest = text::nearest_name(word, names))
    return fmt::format("unknown command '{}'; did you mean '{}'?", excerpt(word), *nearest);
  return fmt::format("unknown command '{}'; valid commands: {}", excerpt(word), fmt::join(names, ", "));
}

std::string usage_failure(const std::string& path, const std::string& problem) {
  return fmt::format("{}: {}\nRun `{} --help` for more information.\n", path, problem, path);
}

}  // namespace

std::string usage_error_message(const CLI::App* root, const CLI::Error& error) {
  // CLI11 reports what is missing before what is unknown, although a typo is often the cause of both.
  const auto code = static_cast<CLI::ExitCodes>(error.get_exit_code());
  if (code != CLI::ExitCodes::ExtrasError && code != CLI::ExitCodes::RequiredError)
    return CLI::FailureMessage::simple(root, error);
  const CLI::App* command = root;
  std::string path = root->get_name();
  while (!command->get_prefix_command()) {
    for (const std::string& word : command->remaining()) {
      if (word != "--") return usage_failure(path, describe_unknown_word(*command, word));
    }
    const std::vector<CLI::App*> chosen = command->get_subcommands();
    if (chosen.empty()) break;
    command = chosen.front();
    path += " " + command->get_name();
  }
  if (command->get_require_subcommand_min() == 0) return usage_failure(path, error.what());
  return usage_failure(
      path, fmt::format("expected a command: {}", fmt::join(visible_subcommand_names(*command), ", ")));
}

}  // namespace strom::app
