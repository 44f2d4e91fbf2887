// strom backup copy: its arguments and output, and its form as the coordinator's child.
#include <atomic>
#include <csignal>

#include <poll.h>
#include <unistd.h>

#include "base/logging.h"
#include "base/quantity.h"
#include "cli/output/report.h"
#include "cli/session.h"
#include "copy.h"
#include "rpc/login_properties.h"
#include "strom-lake/lake_options.h"
#include "strom-lake/subcommands.h"

namespace strom::app {

namespace {

// An interrupted copy has this long to note its files and to release its hold.
constexpr unsigned kCopyStopSeconds = 10;

struct CopyArguments {
  std::string destination;
  std::string keep = "7d";
  ServerArguments server;
  LakeArguments lake;
  Output output = Output::kTable;
  bool supervised = false;
};

std::atomic<bool>& copy_was_signalled() {
  static constinit std::atomic<bool> signalled = false;
  return signalled;
}

void interrupt_copy(int) {
  if (copy_was_signalled().exchange(true)) _exit(1);
  alarm(kCopyStopSeconds);
}

// The server writes nothing after the options, so any event on standard input is its end.
Status check_copy_interrupted(bool supervised) {
  pollfd input{STDIN_FILENO, POLLIN, 0};
  if (supervised && !copy_was_signalled() && poll(&input, 1, 0) > 0) {
    copy_was_signalled() = true;
    alarm(kCopyStopSeconds);
  }
  if (!copy_was_signalled()) return {};
  return Error{ErrorCode::kUnknownServerError, "the copy was interrupted; repeat it, which reuses its files"};
}

Result<CopySummary> copy_with(const CopyArguments& arguments, model::Properties options) {
  const auto keep = parse_duration(arguments.keep);
  if (!keep.ok()) return in_context(keep.error(), "--keep");
  ServerArguments server = arguments.server;
  if (arguments.supervised) server.login.resolved = rpc::take_login(options);
  const auto session = STROM_TRY(open_session(server));
  set_log_level(LogLevel::kWarn);  // Stores and catalogs log the guarantees that they lack.
  std::signal(SIGINT, interrupt_copy);
  std::signal(SIGTERM, interrupt_copy);
  std::signal(SIGALRM, [](int) { _exit(1); });
  return copy_backup(*session,
                     {.destination = arguments.destination,
                      .keep = *keep,
                      .options = std::move(options),
                      .interrupted = [&] { return check_copy_interrupted(arguments.supervised); },
                      .warn = [](const std::string& text) { fmt::print(stderr, "warning: {}\n", text); }});
}

Status run_copy(const CopyArguments& arguments) {
  const CopySummary summary = STROM_TRY(copy_with(arguments, STROM_TRY(load_lake_options(arguments.lake))));
  Report report(arguments.output, stdout);
  report.fact("destination", summary.destination);
  report.fact("checkpoint", time_text(summary.time));
  report.fact("recovery_point", time_text(summary.recovery_point));
  report.fact("tables", summary.tables);
  report.fact("files", summary.files);
  report.fact("bytes", summary.bytes);
  report.fact("copied_files", summary.copied.files);
  report.fact("copied_bytes", summary.copied.bytes);
  report.fact("expired_checkpoints", summary.expired.checkpoints);
  report.fact("deleted_files", summary.expired.files);
  report.finish();
  return {};
}

Result<process::Message> run_scheduled_copy(const CopyArguments& arguments, const process::Message& request) {
  const CopySummary summary = STROM_TRY(copy_with(arguments, STROM_TRY(parse_piped_options(request))));
  set_log_level(LogLevel::kInfo);
  log_info(
      "backup", "copied the backup directory={} files={} copied_files={} copied_bytes={} deleted_files={}",
      summary.destination, summary.files, summary.copied.files, summary.copied.bytes, summary.expired.files);
  flush_log();
  return process::Message::object();
}

}  // namespace

Command add_backup_copy_command(CLI::App& app) {
  auto arguments = std::make_shared<CopyArguments>();
  CLI::App* command =
      app.add_subcommand("backup", "Copy the backup.")
          ->require_subcommand(1)
          ->add_subcommand("copy",
                           "Add the cluster's current state to a copy that needs nothing of the original.");
  command
      ->add_option("DEST", arguments->destination,
                   "An empty directory or an earlier copy: a path, a URI such as s3://BUCKET/PREFIX, or "
                   "URI?config=FILE with a file of options for another store or account.")
      ->required();
  command
      ->add_option(
          "--keep", arguments->keep,
          "Delete the copy's checkpoints that are older than this duration. The newest always stays.")
      ->capture_default_str();
  add_server_options(*command, arguments->server);
  add_lake_options(*command, arguments->lake);
  add_output_option(*command, arguments->output);
  command->add_flag("--supervised", arguments->supervised)->group("");
  return [command, arguments] {
    if (!arguments->supervised) return run_command(*command, [&] { return run_copy(*arguments); });
    return process::serve_call(
        [&](const process::Message& request) { return run_scheduled_copy(*arguments, request); });
  };
}

}  // namespace strom::app
