#include "cli/table_completion.h"

#include <csignal>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/logging.h"
#include "cli/admin/table_list.h"
#include "cli/session.h"
#include "process/descriptor.h"

namespace strom::app {

namespace {

constexpr unsigned kCompletionLimitSeconds = 2;

// Without a controlling terminal, a login that lacks its password fails instead of prompting.
void detach_from_terminal() {
  const process::Descriptor terminal(::open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY));
  if (terminal.get() >= 0) ::ioctl(terminal.get(), TIOCNOTTY);
}

}  // namespace

void print_table_completions() {
  set_log_level(LogLevel::kError);
  detach_from_terminal();
  // The request timeout covers neither name resolution nor a password file that is a pipe.
  std::signal(SIGALRM, [](int) { ::_exit(0); });
  ::alarm(kCompletionLimitSeconds);
  ServerArguments arguments{.timeout = "1 s"};
  CLI::App without_flags;
  add_server_option(without_flags, arguments);  // This applies $STROM_SERVER.
  const auto session = open_session(arguments);
  if (!session.ok()) return;
  const auto paths = visible_table_paths(**session);
  if (!paths.ok()) return;
  for (const model::TablePath& path : *paths) {
    // The shell inserts a name without quotes.
    if (!path.validate().ok()) continue;
    fmt::print("{}{}\n", path.database == "fluss" ? "" : path.database + ".", path.table);
  }
  std::fflush(stdout);
}

}  // namespace strom::app
