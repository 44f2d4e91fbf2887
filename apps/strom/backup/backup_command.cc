// strom backup: takes a backup now, shows the recovery point, and hands copies over to strom-lake.
#include "cli/lake_process.h"
#include "cli/output/listing.h"
#include "cli/output/report.h"
#include "cli/session.h"
#include "client/backup.h"
#include "strom/backup/commands.h"

namespace strom::app {

namespace {

struct BackupArguments {
  ServerArguments server;
  Output output = Output::kTable;
};

void print_backup_status(const client::BackupStatus& status, Output output) {
  const auto time = [](std::optional<model::Timestamp> at) { return at ? Json(time_text(*at)) : Json(); };
  Report report(output, stdout);
  report.fact("state", !status.directory ? "disabled" : status.error ? "failing" : "ok");
  report.fact("directory", status.directory ? Json(*status.directory) : Json());
  report.fact("recovery_point", time(status.recovery_point));
  report.fact("last_checkpoint", time(status.last_checkpoint));
  if (status.error) report.fact("error", *status.error);
  if (status.copy_directory || status.copying_since) {
    report.fact("copy_state", status.copy_error ? "failing" : status.copying_since ? "running" : "ok");
    report.fact("copy_directory", status.copy_directory ? Json(*status.copy_directory) : Json());
    report.fact("last_copy", time(status.last_copy));
    if (status.copying_since) report.fact("copying_since", time(status.copying_since));
    if (status.copy_error) report.fact("copy_error", *status.copy_error);
  }
  report.finish();
}

Status back_up_now(const BackupArguments& arguments, Session& session) {
  std::optional<client::BackupRound> running;
  const auto ask = [&](async::Deadline until) {
    return client::back_up(session.connection(), running, until);
  };
  while (true) {
    const client::BackupRound round = STROM_TRY(session.run(ask));
    if (round.outcome) {
      print_backup_status(*round.outcome, arguments.output);
      return {};
    }
    running = round;
  }
}

Status show_backup_status(const BackupArguments& arguments, Session& session) {
  const auto ask = [&](async::Deadline until) { return client::backup_status(session.connection(), until); };
  const client::BackupStatus status = STROM_TRY(session.run(ask));
  print_backup_status(status, arguments.output);
  return {};
}

}  // namespace

Command add_backup_command(CLI::App& app) {
  auto arguments = std::make_shared<BackupArguments>();
  CLI::App* group =
      app.add_subcommand("backup", "Take an online backup, copy it elsewhere, or show its state.");
  group->require_subcommand(1);
  CLI::App* now = group->add_subcommand("now", "Wait until everything acknowledged so far can be restored.");
  CLI::App* status =
      group->add_subcommand("status", "Show the recovery point, the last copy, and why either fails.");
  for (CLI::App* command : {now, status}) {
    add_server_options(*command, arguments->server);
    add_output_option(*command, arguments->output);
  }
  CLI::App* copy = group->add_subcommand(
      "copy", "Add the cluster's current state to a copy that needs nothing of the original.");
  copy->prefix_command()->set_help_flag();
  const Command hand_over = [copy] {
    return run_command(*copy, [] { return Status(exec_strom_lake(own_command_line())); });
  };
  return choose({with_session(now, arguments, back_up_now),
                 with_session(status, arguments, show_backup_status),
                 {copy, hand_over},
                 add_list_copy_command(*group),
                 add_verify_copy_command(*group)});
}

}  // namespace strom::app
