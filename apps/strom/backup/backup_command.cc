// strom backup: takes a backup now, and shows the recovery point.
#include "cli/output/listing.h"
#include "cli/output/report.h"
#include "cli/session.h"
#include "client/call.h"
#include "rpc/proto/backup.pb.h"
#include "strom/backup/commands.h"

namespace strom::app {

namespace {

struct BackupArguments {
  ServerArguments server;
  Output output = Output::kTable;
};

template <rpc::ApiKey kKey>
auto ask_about_backup(Session& session, const client::RequestOf<kKey>& request) {
  return session.run([&](async::Deadline until) {
    return client::ask_coordinator<kKey>(session.connection(), request, client::Repeat::kAlways, until);
  });
}

void print_backup_status(const proto::PbBackupStatus& status, Output output) {
  const auto time = [](bool known, int64_t ms) {
    return known ? Json(time_text(model::Timestamp(ms))) : Json();
  };
  Report report(output, stdout);
  report.fact("state", !status.has_directory() ? "disabled" : status.has_error() ? "failing" : "ok");
  report.fact("directory", status.has_directory() ? Json(status.directory()) : Json());
  report.fact("recovery_point", time(status.has_recovery_point_ms(), status.recovery_point_ms()));
  report.fact("last_checkpoint", time(status.has_checkpoint_ms(), status.checkpoint_ms()));
  if (status.has_error()) report.fact("error", status.error());
  report.finish();
}

Status back_up_now(const BackupArguments& arguments, Session& session) {
  proto::BackupNowRequest request;
  while (true) {
    const auto response = STROM_TRY(ask_about_backup<rpc::ApiKey::kBackupNow>(session, request));
    if (response.has_status()) {
      print_backup_status(response.status(), arguments.output);
      return {};
    }
    request.set_coordinator_epoch(response.coordinator_epoch());
    request.set_round(response.round());
  }
}

Status show_backup_status(const BackupArguments& arguments, Session& session) {
  const auto response = STROM_TRY(ask_about_backup<rpc::ApiKey::kBackupStatus>(session, {}));
  print_backup_status(response.status(), arguments.output);
  return {};
}

}  // namespace

Command add_backup_command(CLI::App& app) {
  auto arguments = std::make_shared<BackupArguments>();
  CLI::App* group = app.add_subcommand("backup", "Take an online backup, or show its recovery point.");
  group->require_subcommand(1);
  CLI::App* now = group->add_subcommand("now", "Wait until everything acknowledged so far can be restored.");
  CLI::App* status = group->add_subcommand("status", "Show the recovery point, and why backups fail.");
  for (CLI::App* command : {now, status}) {
    add_server_options(*command, arguments->server);
    add_output_option(*command, arguments->output);
  }
  return choose(
      {with_session(now, arguments, back_up_now), with_session(status, arguments, show_backup_status)});
}

}  // namespace strom::app
