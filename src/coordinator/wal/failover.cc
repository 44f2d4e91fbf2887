// The part of a Settlement that fails diskless buckets over to servers that have no replica of them.
#include <algorithm>
#include <tuple>

#include "coordinator/leader_rack.h"
#include "coordinator/settlement.h"
#include "coordinator/wal/rules.h"

namespace strom::coordinator {

// If the store has lost files of the bucket, returns the other server that led it last, whose cache may have
// their rows.
ServerId Settlement::last_cache(const BucketPlace& place, const TableBucket& bucket) const {
  const ServerId owner = place.bucket->replicas.front();
  const LeaderAndIsr& now = place.bucket->leadership;
  const bool is_incomplete = incomplete_.contains({owner, bucket}) || state_.is_incomplete(owner, bucket);
  if (!is_incomplete || now.wal.spans.empty() || now.loss_epoch > now.wal.last_epoch())
    return model::kNoServer;
  const ServerId last = model::wal_stream_owner(now.wal.spans.back().stream).value_or(owner);
  return last != owner && is_usable({last, bucket}) && !stalls_.contains(last) ? last : model::kNoServer;
}

// Returns whether the owner is stalled, and the successor healthy.
bool Settlement::may_relieve(ServerId owner, const Replica& successor) const {
  const auto stall = stalls_.find(owner);
  return stall != stalls_.end() && stall->second.diskless_successors.contains(successor.first) &&
         !stalls_.contains(successor.first) && is_usable(successor);
}

// A replica that fails gets one more try. If remote files are lost, another server would fail too.
bool Settlement::must_leave(const Replica& replica) const {
  const ServerId server = replica.first;
  const auto relieves = [&](const auto& other) { return may_relieve(server, {other.first, replica.second}); };
  if (stalls_.contains(server) && std::ranges::any_of(live_, relieves)) return true;
  if (is_usable(replica)) return false;
  if (!live_.contains(server) || crashed_.contains(server) || stopping_.contains(server) ||
      state_.stopping.contains(server))
    return true;
  return failed_.contains(replica) && state_.failures.contains(replica) && !incomplete_.contains(replica);
}

// Prefers a healthy server, then an untagged one, then the leader rack, then the bucket's home, then the
// fewest diskless buckets.
ServerId Settlement::choose_successor(const BucketPlace& place, const TableBucket& bucket) {
  if (diskless_load_.empty()) {
    state_.each_bucket([this](const BucketPlace& other, const TableBucket&) {
      if (is_diskless(*other.table)) ++diskless_load_[other.bucket->replicas.front()];
    });
  }
  const std::string_view rack = leader_rack_of(*place.table);
  const auto rank = [&](ServerId server) {
    return std::tuple(!may_relieve(place.bucket->replicas.front(), {server, bucket}),
                      stalls_.contains(server), state_.server_tags.tags.contains(server),
                      !rack.empty() && live_.at(server).rack != rack,
                      server != place.bucket->leadership.wal.home, diskless_load_[server]);
  };
  ServerId best = model::kNoServer;
  for (const auto& [server, registration] : live_) {
    if (is_usable({server, bucket}) && (best == model::kNoServer || rank(server) < rank(best))) best = server;
  }
  if (best != model::kNoServer) ++diskless_load_[best];
  return best;
}

BucketLeadership Settlement::settle_diskless(const BucketPlace& place, const TableBucket& bucket) {
  const LeaderAndIsr& before = place.bucket->leadership;
  const ServerId owner = place.bucket->replicas.front();
  ServerId successor = last_cache(place, bucket);
  if (successor == model::kNoServer && must_leave({owner, bucket}))
    successor = choose_successor(place, bucket);
  BucketLeadership now{place.path(), bucket, {owner}, before};
  if (successor == model::kNoServer) {
    const ServerId leader = live_.contains(owner) ? owner : model::kNoServer;
    if (leader != before.leader || restarted_.contains(owner) || retried_.contains({owner, bucket})) {
      now.leadership = hand_to(*place.bucket, owner, state_.epoch);
      now.leadership.leader = leader;
    }
    return now;
  }
  now.leadership = hand_to(*place.bucket, successor, state_.epoch);
  ServerId& home = now.leadership.wal.home;
  if (home == model::kNoServer) home = owner;
  if (home == successor) home = model::kNoServer;
  if (live_.contains(owner) && !crashed_.contains(owner)) notices_[owner].push_back(now);
  now.replicas = {successor};
  reassigned_[{bucket.table, bucket.partition}][bucket.bucket] = now.replicas;
  plan_.changes.emplace_back(
      PutReplicas{place.table->path, place.partition_name(), bucket.bucket, now.replicas});
  return now;
}

}  // namespace strom::coordinator
