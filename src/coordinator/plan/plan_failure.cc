// Replicas that their servers can't serve. They are replaced where others can, and tried again after a while.
#include <algorithm>

#include "base/contains.h"
#include "coordinator/restore_election.h"
#include "coordinator/settlement.h"

namespace strom::coordinator {

namespace {

// A second, then twice as long each time, up to five minutes. An incomplete replica waits for a leader, not
// for a repair, and cannot join the ISR before its retry. The election after a restore waits for each
// replica.
Timestamp retry_at(Timestamp now, const Failure& failure, const LeaderAndIsr& leadership) {
  constexpr int64_t kFirst = 1000;
  const int64_t longest = failure.incomplete || awaits_restore_election(leadership) ? 16'000 : 300'000;
  return now + std::min(kFirst << std::clamp(failure.times - 1, 0, 20), longest);
}

// Whether the report shows that the leader is the one with the incomplete log. INV-13.
bool refutes_leader(const State& state, const ReplicasFailed& event, const TableBucket& bucket,
                    const LeaderAndIsr& now) {
  return event.ahead_of_leader.contains(bucket) && !event.incomplete.contains(bucket) &&
         state.servers.contains(now.leader) &&
         (contains(now.isr, event.server) || contains(now.eligible, event.server));
}

// Whether a complaint is about the replica as it is now.
bool concerns(const State& state, const ReplicasFailed& event) {
  const auto server = state.servers.find(event.server);
  if (server == state.servers.end()) return false;
  return event.incarnation == model::kNoIncarnation || event.incarnation == server->second.life.incarnation;
}

}  // namespace

Plan plan_replicas_failed(const State& state, const Settings& settings, const ReplicasFailed& event,
                          Timestamp now) {
  Plan plan{.in_parts = true};
  if (!concerns(state, event)) return plan;
  Settlement settlement(state, min_in_sync(state, settings), plan);
  const Timestamp keep_until =
      now + std::min<int64_t>(settings.options.get(option::kOrphansKeepTime).count(), INT64_MAX / 2);
  for (const auto& [bucket, epoch] : event.replicas) {
    const auto place = state.find_bucket(bucket);
    // In a newer epoch it gets, or has got, another order, and answers that.
    if (!place || !contains(place->bucket->replicas, event.server) ||
        epoch < place->bucket->leadership.leader_epoch)
      continue;
    const LeaderAndIsr& leadership = place->bucket->leadership;
    const auto discard = event.discard_snapshots_after.find(bucket);
    if (discard != event.discard_snapshots_after.end() && leadership.leader == event.server)
      discard_snapshots_after(state, *place, bucket, discard->second, keep_until, plan);
    const bool refuted = refutes_leader(state, event, bucket, leadership);
    const Replica replica{refuted ? leadership.leader : event.server, bucket};
    const auto before = state.failures.find(replica);
    // Told again, as happens when an answer was lost: the server was not asked since.
    if (before != state.failures.end() && !before->second.asked) continue;
    Failure failure{.times = before == state.failures.end() ? 1 : before->second.times + 1};
    failure.incomplete = refuted || event.incomplete.contains(bucket);
    failure.until = retry_at(now, failure, leadership);
    plan.changes.push_back(PutFailure{replica, failure});
    settlement.fail(replica, failure.incomplete);
    settlement.decide(*place, bucket);
  }
  settlement.tell_servers();
  return plan;
}

Plan plan_retry_replicas(const State& state, const Settings& settings, Timestamp now) {
  Plan plan{.in_parts = true};
  Settlement settlement(state, min_in_sync(state, settings), plan);
  std::set<TableBucket> buckets;
  for (const auto& [replica, failure] : state.failures) {
    if (failure.until > now) continue;
    const auto place = state.find_bucket(replica.second);
    if (failure.asked || !place) {
      plan.changes.push_back(EraseFailure{replica});
      continue;
    }
    plan.changes.push_back(PutFailure{
        replica,
        {failure.times, true, retry_at(now, failure, place->bucket->leadership), failure.incomplete}});
    settlement.retry(replica);
    buckets.insert(replica.second);
  }
  for (const TableBucket& bucket : buckets) settlement.decide(*state.find_bucket(bucket), bucket);
  settlement.tell_servers();
  return plan;
}

}  // namespace strom::coordinator
