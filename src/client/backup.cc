#include "client/backup.h"

#include "client/call.h"
#include "rpc/proto/backup.pb.h"

namespace strom::client {

namespace {

BackupStatus read_backup_status(const proto::PbBackupStatus& from) {
  BackupStatus status;
  if (from.has_directory()) status.directory = from.directory();
  if (from.has_recovery_point_ms()) status.recovery_point = model::Timestamp(from.recovery_point_ms());
  if (from.has_checkpoint_ms()) status.last_checkpoint = model::Timestamp(from.checkpoint_ms());
  if (from.has_error()) status.error = from.error();
  return status;
}

}  // namespace

async::Task<Result<BackupStatus>> backup_status(Connection& connection, async::Deadline deadline) {
  const proto::BackupStatusRequest request;
  const auto response = STROM_CO_TRY(
      co_await ask_coordinator<rpc::ApiKey::kBackupStatus>(connection, request, Repeat::kAlways, deadline));
  co_return read_backup_status(response.status());
}

async::Task<Result<BackupRound>> back_up(Connection& connection, std::optional<BackupRound> running,
                                         async::Deadline deadline) {
  proto::BackupNowRequest request;
  if (running) {
    request.set_coordinator_epoch(running->coordinator_epoch);
    request.set_round(running->number);
  }
  const auto response = STROM_CO_TRY(
      co_await ask_coordinator<rpc::ApiKey::kBackupNow>(connection, request, Repeat::kAlways, deadline));
  BackupRound round{.coordinator_epoch = response.coordinator_epoch(), .number = response.round()};
  if (response.has_status()) round.outcome = read_backup_status(response.status());
  co_return round;
}

}  // namespace strom::client
