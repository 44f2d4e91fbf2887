// How a ReplicaSet keeps the inventory of its logs, and handles logs that lack what it expects (INV-13).
#include "base/contains.h"
#include "replica/log_opener.h"
#include "replica/replica_set.h"
#include "rpc/yield.h"

namespace strom::replica {

using async::Task;
using model::TableBucket;

namespace {

// The replica's own watermark may predate the rollback, so it counts only once the leader has the same log.
model::Offset remaining_doubt(const Replica& replica, const Inventory& inventory) {
  const model::Offset end = inventory.find(replica.bucket()).value_or(LogRecord()).doubtful_end;
  const std::optional<NextCopy> copy = replica.next_copy();
  const bool has_leaders_log = replica.is_leader() || (copy && !copy->is_matching);
  return has_leaders_log && replica.high_watermark() >= end ? model::Offset(0) : end;
}

// A leader counts its own ISR changes, because its commits wait for that.
bool follows_incomplete_isr(const Leadership& order, model::ServerId server) {
  return order.state.leader != server && order.state.isr.size() < order.replicas.size();
}

bool needs_repair(const Replica& replica, const Leadership& order, model::ServerId server) {
  const log::Log& log = replica.log();
  if (order.state.leader != server) return log.damaged_segments() > 0;
  // A leader that succeeds itself with an intact log has every row, also those above its high watermark.
  const bool is_whole = replica.is_leader() && log.damaged_segments() == 0 &&
                        order.state.leader_epoch == replica.leader_epoch().next();
  return (order.accept_loss && !is_whole) || log.end_offset() < order.snapshot_offset;
}

}  // namespace

log::LogSpec ReplicaSet::log_spec(const TableBucket& bucket) {
  return {.bucket = bucket, .config = config_.log, .on_damage = [this, bucket] {
            scope_.spawn(report_damage(bucket));
          }};
}

Task<Result<std::unique_ptr<log::Log>>> ReplicaSet::open_log(const Leadership& order,
                                                             std::shared_ptr<const model::TableInfo> table) {
  const TableBucket bucket = order.bucket;
  LogOpener::Request request{.order = order,
                             .table = std::move(table),
                             .server = server_,
                             .spec = log_spec(bucket),
                             .record = config_.inventory->find(bucket),
                             .remote_logs = remote_logs_,
                             .lake = lake_,
                             .is_metadata_current = config_.check_metadata().ok()};
  if (incomplete_.contains(bucket)) request.damage = incomplete_.at(bucket).damage;
  const auto closed = closed_logs_.find(bucket);
  if (closed != closed_logs_.end() && order.state.leader != server_ &&
      order.state.leader_epoch <= closed->second.epoch)
    request.claimed_end = closed->second.end;
  LogOpener opener(directories_, states_, std::move(request));
  auto log = co_await opener.open();
  if (log.code() == ErrorCode::kIneligibleReplica) {
    IncompleteLog& incomplete = incomplete_[bucket];
    incomplete.end = opener.found_end();
    if (incomplete.obstacle.empty()) co_return log;
    co_return reword(log.error(), "{}. The last attempt to accept it failed: {}", log.error().message,
                     incomplete.obstacle);
  }
  // The coordinator's retries no longer accept the loss, so their refusals must explain this failure.
  if (!log.ok() && order.accept_loss && opener.was_incomplete())
    incomplete_[bucket].obstacle = log.error().message;
  if (!log.ok()) co_return log;
  incomplete_.erase(bucket);
  if (order.diskless) co_return log;
  if (opener.was_incomplete()) config_.inventory->reset(bucket);
  const bool has_changed = config_.inventory->confirm(bucket, (*log)->end_offset());
  if (has_changed || opener.was_incomplete()) unrecorded_.insert(bucket);
  co_return log;
}

Task<void> ReplicaSet::close_for_repair(const Leadership& order) {
  const auto found = replicas_.find(order.bucket);
  if (found == replicas_.end() || order.state.leader_epoch <= found->second->leader_epoch()) co_return;
  const Replica& replica = *found->second;
  // A switch renames a successor, and its order may overtake the stop.
  if (needs_repair(replica, order, server_) || replica.is_diskless() || replica.path() != order.path)
    co_await close_replica(found->second);
}

Task<Status> ReplicaSet::prepare_role(Replica& replica, const Leadership& order) {
  const model::LeaderAndIsr& next = order.state;
  if (next.leader_epoch < replica.leader_epoch()) co_return Status();  // the replica rejects it
  if (follows_incomplete_isr(order, server_)) config_.inventory->count_isr_change();
  // After an unclean election, a follower may truncate rows that it recorded as committed.
  const bool counted = contains(next.isr, server_) || contains(next.eligible, server_);
  // A replica that was just opened knows no loss epoch, but its record shows whether it has served since.
  if (!counted && next.loss_epoch > replica.state().loss_epoch &&
      next.loss_epoch > config_.inventory->find(order.bucket).value_or(LogRecord()).served_in) {
    config_.inventory->reset(order.bucket);
    unrecorded_.insert(order.bucket);
  }
  if (unrecorded_.contains(order.bucket)) {
    STROM_CO_TRY(co_await config_.persist_inventory());
    unrecorded_.erase(order.bucket);
  }
  const model::Offset end = replica.log().end_offset();
  if (next.leader != server_ || end >= order.snapshot_offset) co_return Status();
  // New rows get the offsets of those in the snapshots, so these must go first. The coordinator then retries.
  STROM_CHECK(order.accept_loss || next.leader_epoch == replica.leader_epoch(),
              "INV-13: bucket {} would lead from offset {}, before its snapshot at {}", order.bucket, end,
              order.snapshot_offset);
  const Error waiting = make_error(
      ErrorCode::kStorage, "waiting for the coordinator to discard lost KV snapshots after offset {}", end);
  if (order.accept_loss) {
    config_.failed({.bucket = order.bucket,
                    .leader_epoch = next.leader_epoch,
                    .reason = waiting.message,
                    .discard_snapshots_after = end});
  }
  co_return waiting;
}

// A leader goes on serving its other segments until another replica leads.
Task<void> ReplicaSet::report_damage(TableBucket bucket) {
  co_await rpc::Yield{loop_};  // the log is in the middle of a read
  const auto found = replicas_.find(bucket);
  if (found == replicas_.end() || found->second->log().damaged_segments() == 0) co_return;
  const auto replica = found->second;
  const Error reason = *replica->log().error();
  if (!replica->is_leader() || replica->is_diskless()) co_return co_await fail_later(replica, reason);
  report(*replica, reason);
  // New rows must not go into a segment that is not served. A failure takes the directory offline.
  (void)co_await replica->log().roll();
}

void ReplicaSet::record(const Replica& replica, bool closed_cleanly) {
  if (replica.is_diskless() || replica.leader_epoch().value < 0 || !replica.trusts_watermark()) return;
  const log::Log& log = replica.log();
  // A truncation that is under way has not lowered the watermark yet.
  const model::Offset committed = std::min(replica.high_watermark(), log.end_offset());
  const bool synced = closed_cleanly || log.directory().sync_before_ack();
  LogRecord now = describe_log(log.segments(), committed, synced ? committed : log.durable_offset());
  now.served_in = replica.leader_epoch();
  now.doubtful_end = remaining_doubt(replica, *config_.inventory);
  // An unclean replica may have lost committed rows before it opened this log.
  now.sealed = closed_cleanly && committed == log.end_offset() && !contains(replica.state().unclean, server_);
  config_.inventory->advance(replica.bucket(), now);
}

// As at a shutdown, the checkpoint and the inventory say what an undrop must find.
Task<void> ReplicaSet::close_and_keep(std::shared_ptr<Replica> replica) {
  replica->log().directory().high_watermarks().set(replica->bucket(), replica->high_watermark());
  const Status closed = co_await replica->close(false);  // It logs what goes wrong.
  record(*replica, closed.ok());
}

// Until a log is recovered after a crash, every shutdown of its data directory counts as unclean. An undrop
// reports a log that cannot be opened.
Task<void> ReplicaSet::recover_kept_log(TableBucket bucket) {
  log::LogDirectory* directory = directories_.find(bucket);
  if (directory == nullptr || directory->started_clean()) co_return;
  log::LogSpec spec = log_spec(bucket);
  spec.path = directory->find(bucket).value();
  const auto log = co_await log::Log::open(*directory, loop_, std::move(spec));
  if (log.ok()) (void)co_await (*log)->close();
}

// LogOpener::is_behind_snapshot() trusts the log this far after the operator has accepted a loss.
model::Offset ReplicaSet::known_committed(const Replica& replica) const {
  const LogRecord recorded = config_.inventory->find(replica.bucket()).value_or(LogRecord());
  return std::min(replica.log().end_offset(), std::max(replica.high_watermark(), recorded.committed));
}

std::optional<model::Offset> ReplicaSet::incomplete_end(const TableBucket& bucket) const {
  return incomplete_.contains(bucket) ? std::optional(incomplete_.at(bucket).end) : std::nullopt;
}

}  // namespace strom::replica
