#include "client/backup.h"

#include "client/call.h"
#include "rpc/proto/backup.pb.h"
#include "rpc/proto/backup_copy.pb.h"

namespace strom::client {

namespace {

BackupStatus read_backup_status(const proto::PbBackupStatus& from) {
  BackupStatus status;
  if (from.has_directory()) status.directory = from.directory();
  if (from.has_recovery_point_ms()) status.recovery_point = model::Timestamp(from.recovery_point_ms());
  if (from.has_checkpoint_ms()) status.last_checkpoint = model::Timestamp(from.checkpoint_ms());
  if (from.has_error()) status.error = from.error();
  if (from.has_copy_directory()) status.copy_directory = from.copy_directory();
  if (from.has_copy_ms()) status.last_copy = model::Timestamp(from.copy_ms());
  if (from.has_copying_since_ms()) status.copying_since = model::Timestamp(from.copying_since_ms());
  if (from.has_copy_error()) status.copy_error = from.copy_error();
  return status;
}

async::Task<Result<BackupRound>> ask_for_round(Connection& connection, bool with_diskless,
                                               std::optional<BackupRound> running, async::Deadline deadline) {
  proto::BackupNowRequest request;
  if (with_diskless) request.set_with_diskless(true);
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

}  // namespace

async::Task<Result<BackupStatus>> backup_status(Connection& connection, async::Deadline deadline) {
  const proto::BackupStatusRequest request;
  const auto response = STROM_CO_TRY(
      co_await ask_coordinator<rpc::ApiKey::kBackupStatus>(connection, request, Repeat::kAlways, deadline));
  co_return read_backup_status(response.status());
}

async::Task<Result<BackupRound>> back_up(Connection& connection, std::optional<BackupRound> running,
                                         async::Deadline deadline) {
  return ask_for_round(connection, false, std::move(running), deadline);
}

async::Task<Result<BackupRound>> back_up_for_copy(Connection& connection, std::optional<BackupRound> running,
                                                  async::Deadline deadline) {
  return ask_for_round(connection, true, std::move(running), deadline);
}

async::Task<Result<HoldResponse>> hold_backup(Connection& connection, HoldRequest request,
                                              async::Deadline deadline) {
  proto::BackupHoldRequest message;
  message.set_action(static_cast<int32_t>(request.action));
  message.set_run(request.run);
  message.set_destination(request.destination);
  if (request.copied) message.set_copied_ms(request.copied->value);
  const auto response = STROM_CO_TRY(
      co_await ask_coordinator<rpc::ApiKey::kBackupHold>(connection, message, Repeat::kAlways, deadline));
  co_return HoldResponse{
      .held_for = response.has_held_for() ? std::optional(response.held_for()) : std::nullopt,
      .timeout = Millis(response.timeout_ms()),
      .cluster = response.cluster(),
      .roots = {response.roots().begin(), response.roots().end()},
      .backup_dir = response.backup_dir(),
      .warehouses = {response.warehouses().begin(), response.warehouses().end()},
      .checkpoint_path = response.checkpoint_path(),
      .checkpoint_time = model::Timestamp(response.checkpoint_ms())};
}

}  // namespace strom::client
