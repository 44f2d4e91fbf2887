// What a ReplicaSet does with replicas that can't do their work, and whom it tells.
#include "base/logging.h"
#include "replica/replica_set.h"
#include "replica/wal_durability.h"

namespace strom::replica {

using async::Task;
using model::TableBucket;

void ReplicaSet::take_offline(const TableBucket& bucket, const model::PhysicalTablePath& path,
                              model::ServerId leader, const Error& reason) {
  log_error("replica", "bucket is offline bucket={} table={} reason={}", bucket, path, reason.message);
  // After kStorage clients try again here; they ask for another leader only when they hear that there is one.
  const ErrorCode code = leader == server_ ? ErrorCode::kStorage : ErrorCode::kNotLeaderOrFollower;
  offline_[bucket] =
      make_error(code, "bucket {} is offline on server {}: {}", bucket, server_, reason.message);
}

Task<void> ReplicaSet::give_up(std::shared_ptr<Replica> replica, model::ServerId leader, Error reason) {
  take_offline(replica->bucket(), replica->path(), leader, reason);
  co_await close_replica(std::move(replica));
}

Task<void> ReplicaSet::close_replica(std::shared_ptr<Replica> replica) {
  const log::Log& log = replica->log();
  index_.erase(replica->bucket());
  replicas_.erase(replica->bucket());
  // INV-3: reopened with an older watermark, it would truncate committed rows.
  log.directory().high_watermarks().set(replica->bucket(), replica->high_watermark());
  if (const WalTerm* term = replica->wal_term())
    caches_[replica->bucket()] = {term->span.epoch, replica->high_watermark()};
  if (log.damaged_segments() > 0) incomplete_[replica->bucket()] = {log.end_offset(), log.error()->message};
  (void)co_await replica->close(false);  // it logs what goes wrong
  if (!replica->is_diskless() && replica->leader_epoch() >= model::LeaderEpoch(0))
    closed_logs_.insert_or_assign(replica->bucket(), ClosedLog{replica->leader_epoch(), log.end_offset()});
}

Task<void> ReplicaSet::fail(std::shared_ptr<Replica> replica, Error reason) {
  report(*replica, reason);
  co_await give_up(replica, replica->state().leader, reason);
}

Task<void> ReplicaSet::fail_later(std::shared_ptr<Replica> replica, Error reason) {
  const TableBucket bucket = replica->bucket();
  co_await begin(bucket);
  const auto found = replicas_.find(bucket);
  if (found != replicas_.end() && found->second == replica) co_await fail(replica, reason);
  end(bucket);
}

// The coordinator elects another leader or retries this one, which rebuilds the store. Unlike a rebuild in
// place, that shows in the cluster's health for as long as the rows are unavailable.
void ReplicaSet::fail_corrupt_state(const TableBucket& bucket, Error reason) {
  const auto found = replicas_.find(bucket);
  if (found != replicas_.end()) scope_.spawn(fail_later(found->second, std::move(reason)));
}

void ReplicaSet::report(const Replica& replica, const Error& reason) {
  if (closed_) return;
  config_.failed({.bucket = replica.bucket(),
                  .leader_epoch = replica.leader_epoch(),
                  .reason = reason.message,
                  .incomplete = replica.log().damaged_segments() > 0 && !replica.is_diskless(),
                  .ahead_of_leader = replica.is_ahead_of_leader()});
}

void ReplicaSet::check_logs() {
  std::vector<std::shared_ptr<Replica>> all;
  for (const auto& [bucket, replica] : replicas_) all.push_back(replica);
  for (const auto& replica : all) check_log(replica);
}

// A leader without other replicas is not reported: nobody else could lead.
void ReplicaSet::check_log(const std::shared_ptr<Replica>& replica) {
  const auto reason = replica->log().write_error();
  if (!reason) return;
  if (!replica->is_leader() || replica->is_diskless()) {
    scope_.spawn(fail_later(replica, *reason));
  } else if (replica->replicas().size() > 1) {
    report(*replica, *reason);
  }
}

Task<void> ReplicaSet::reopen_failed_states() {
  std::vector<std::shared_ptr<Replica>> failed;
  for (const auto& [bucket, replica] : replicas_) {
    const kv::KvTablet* state = replica->state_if_open();
    if (state != nullptr && state->broken()) failed.push_back(replica);
  }
  for (const auto& replica : failed) {
    co_await begin(replica->bucket());
    Status opened = closed_ ? Status() : co_await replica->reopen_state(stop_);
    if (!opened.ok()) co_await fail(replica, opened.error());
    end(replica->bucket());
  }
}

}  // namespace strom::replica
