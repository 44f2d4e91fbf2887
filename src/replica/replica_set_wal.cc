// How a ReplicaSet opens and closes diskless replicas, each of which lives for one leader epoch.
#include "base/logging.h"
#include "replica/elect_command.h"
#include "replica/replica_set.h"
#include "replica/wal_recovery.h"
#include "rpc/yield.h"

namespace strom::replica {

using async::Task;
using model::TableBucket;

Task<Result<std::unique_ptr<log::Log>>> ReplicaSet::recover_log(const Leadership& order,
                                                                std::shared_ptr<const model::TableInfo> table,
                                                                async::StopSource& stop) {
  const TableBucket bucket = order.bucket;
  if (wal_ == nullptr || remote_logs_ == nullptr || !remote_logs_->uploads()) {
    co_return make_error(ErrorCode::kInvalidConfig,
                         "diskless tables need the remote log; set remote.data.dir on this server, and keep "
                         "remote.log.task-interval-duration above 0");
  }
  const remote::wal::Term term{bucket, order.state.leader_epoch};
  const model::WalTail tail =
      STROM_CO_TRY(co_await outlast_outage(loop_, stop, [&] { return wal_->read_tail(term); }));
  if (tail.last_epoch() >= term.epoch)
    co_return make_error(ErrorCode::kStorage, "leader epoch {} has ended; waiting for the next", term.epoch);
  if (const auto old = caches_.find(bucket); old != caches_.end() && old->second.epoch != tail.last_epoch())
    caches_.erase(old);
  if (is_salvaged(bucket)) co_return co_await open_log(order, table);

  WalRecovery recovery(
      directories_, *remote_logs_, *wal_, stop,
      {.order = order,
       .tail = tail,
       .spec = log_spec(bucket),
       .has_state = table->has_primary_key(),
       .is_cache_damaged = incomplete_.contains(bucket) && incomplete_.at(bucket).damage.has_value(),
       .own_end = caches_.contains(bucket) ? caches_.at(bucket).end : std::nullopt});
  auto log = co_await recovery.run();
  if (log.ok() || log.code() == ErrorCode::kCorruptRecord) incomplete_.erase(bucket);
  if (recovery.has_only_copy()) caches_.at(bucket).is_only_copy = true;
  // A term of this server that took no write may still have been waiting for its upload.
  if (log.ok() && tail.spans.size() > 1 && (*log)->end_offset() == tail.spans.back().start &&
      model::wal_stream_owner(tail.spans.back().stream) == server_)
    caches_[bucket] = {.epoch = tail.last_epoch(), .end = (*log)->end_offset(), .is_only_copy = true};
  if (log.code() != ErrorCode::kCorruptRecord) co_return log;
  if (order.accept_loss) {
    log_warn("replica", "accepting the loss of write-ahead files bucket={} table={} end={} reason={}", bucket,
             order.path, recovery.found_end(), log.error().message);
    caches_[bucket] = {.epoch = tail.last_epoch(), .end = std::nullopt, .is_only_copy = true};
    co_return co_await open_log(order, table);
  }
  incomplete_[bucket].end = recovery.found_end();
  co_return make_error(ErrorCode::kIneligibleReplica,
                       "the log is incomplete: {}. If remote.data.dir has changed, change it back or copy "
                       "the files. Otherwise put them back, or accept the loss with `{}`",
                       log.error().message, elect_command(order.path, bucket.bucket, *table));
}

// The coordinator repeats a stop that fails, and sends nothing else while it waits for one.
Status ReplicaSet::interrupt_recovery(const ReplicaStop& stop) {
  const auto found = activations_.find(stop.bucket);
  if (found == activations_.end() || !found->second.diskless || found->second.stop == nullptr) return {};
  if (stop.leader_epoch < found->second.running)
    return make_error(ErrorCode::kFencedLeaderEpoch, "bucket {} is opening in a later epoch", stop.bucket);
  found->second.stop->request_stop();
  return make_error(ErrorCode::kStorage, "bucket {} is still opening; retry", stop.bucket);
}

bool ReplicaSet::is_salvaged(const TableBucket& bucket) const {
  const auto found = caches_.find(bucket);
  return found != caches_.end() && !found->second.end;
}

void ReplicaSet::end_term(const TableBucket& bucket, Error reason) {
  const auto found = replicas_.find(bucket);
  if (found != replicas_.end()) scope_.spawn(close_term(found->second, std::move(reason)));
}

// The coordinator ignores the report if the bucket has a later leader epoch, and otherwise starts one.
Task<void> ReplicaSet::close_term(std::shared_ptr<Replica> replica, Error reason) {
  const TableBucket bucket = replica->bucket();
  co_await rpc::Yield{loop_};  // The caller may be iterating over the replicas.
  co_await begin(bucket);
  if (const auto found = replicas_.find(bucket); found != replicas_.end() && found->second == replica) {
    log_info("replica", "stopped leading bucket={} table={} epoch={} reason={}", bucket, replica->path(),
             replica->leader_epoch(), reason.message);
    report(*replica, reason);
    co_await close_replica(replica);
  }
  end(bucket);
}

}  // namespace strom::replica
