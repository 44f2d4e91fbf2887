// How a ReplicaSet keeps a leader from reusing offsets that the registered lake snapshot covers.
#include <algorithm>

#include "model/historical.h"
#include "model/lake_recovery_phrases.h"
#include "replica/log_opener.h"
#include "replica/replica_set.h"

namespace strom::replica {

using async::Task;

// A replica that has led or followed since the last loss has passed this check, or has matched a leader that
// has. From then on the inventory notices what it loses: it is persisted before each lake commit.
bool ReplicaSet::may_end_before_lake(const Replica& replica, const Leadership& order) const {
  const model::LeaderAndIsr& next = order.state;
  if (lake_ == nullptr || next.leader != server_ || next.leader_epoch <= replica.leader_epoch()) return false;
  if (replica.is_diskless()) return is_salvaged(order.bucket);
  const bool is_new = next.leader_epoch == model::LeaderEpoch(0) && next.loss_epoch < next.leader_epoch;
  model::LeaderEpoch served = config_.inventory->find(order.bucket).value_or(LogRecord()).served_in;
  // An earlier release may have reused offsets since its last loss. A repair keeps those rows; a restart
  // would not.
  if (served == LogRecord::kUnrecordedEpoch) return next.loss_epoch == next.leader_epoch;
  if (replica.trusts_watermark()) served = std::max(served, replica.leader_epoch());
  return !is_new && served < std::max(next.loss_epoch, model::LeaderEpoch(0));
}

Task<Result<std::shared_ptr<Replica>>> ReplicaSet::reach_lake_end(std::shared_ptr<Replica> replica,
                                                                  Leadership order, async::StopSource& stop) {
  const auto lake = co_await lake_->registered_end(order.path.path, order.bucket);
  if (lake.ok() && (!*lake || (*lake)->offset <= replica->log().end_offset())) co_return replica;
  // A repair replaces a lost offsets file, and needs a leader for that. It takes no writes meanwhile.
  if (lake.cause() == Cause::kRepairing) {
    replica->lake().hold_writes(true);
    co_return replica;
  }
  // As an incomplete log it takes part in the operator's elections, and a failure is retried within seconds.
  incomplete_[order.bucket].end = replica->log().end_offset();
  offline_[order.bucket] = make_error(ErrorCode::kLeaderNotAvailable, "bucket {} {}; retry", order.bucket,
                                      model::kLakeRecoveryRuns);
  co_await close_replica(std::move(replica));
  const Status done = lake.ok() ? co_await continue_at_lake(order, **lake, stop) : Status(lake.error());
  if (!done.ok()) {
    const Error refusal =
        make_error(ErrorCode::kIneligibleReplica, "{}, whose offsets must not be reused: {}",
                   model::kLakeRecoveryFailed, done.error().message);
    take_offline(order.bucket, order.path, server_, refusal);
    co_return refusal;
  }
  order.accept_loss = false;  // the new log is whole
  auto opened = co_await open(order, stop);
  if (!opened.ok()) take_offline(order.bucket, order.path, server_, opened.error());
  co_return opened;
}

Task<Status> ReplicaSet::continue_at_lake(const Leadership& order, const LakeEnd& lake,
                                          async::StopSource& stop) {
  auto table = STROM_CO_TRY(co_await tables_.table(order.path.path, order.bucket.table));
  table = model::table_as_stored(order.path, std::move(table));
  std::shared_ptr<kv::Table> keyed;
  const std::shared_ptr<TableSchemas> schemas = schemas_of(*table);
  if (table->has_primary_key()) keyed = STROM_CO_TRY(co_await schemas->state_table(table));
  LogOpener opener(directories_, states_,
                   {.order = order,
                    .table = std::move(table),
                    .server = server_,
                    .spec = {.bucket = order.bucket, .config = config_.log},
                    .remote_logs = remote_logs_,
                    .lake = lake_});
  STROM_CO_TRY(co_await opener.continue_at_lake(lake, std::move(keyed), stop));
  if (!opener.was_incomplete()) co_return Status();
  incomplete_[order.bucket].damage.reset();
  config_.inventory->reset(order.bucket);
  unrecorded_.insert(order.bucket);
  co_return Status();
}

Task<Status> ReplicaSet::persist_records(std::vector<model::TableBucket> buckets) {
  for (const model::TableBucket& bucket : buckets) {
    const auto found = replicas_.find(bucket);
    if (found != replicas_.end() && !busy_.contains(bucket)) record(*found->second, false);
  }
  co_return co_await config_.persist_inventory();
}

}  // namespace strom::replica
