#include "coordinator/election.h"

#include <algorithm>

#include "base/contains.h"
#include "coordinator/restore_election.h"
#include "model/names.h"
#include "model/table_options.h"

namespace strom::coordinator {

namespace {

// INV-12: before any election, who lost something is neither in sync nor eligible.
void leave_out_unclean(LeaderAndIsr& state, const std::vector<ServerId>& unclean) {
  for (ServerId replica : unclean) {
    std::erase(state.eligible, replica);
    if (std::erase(state.isr, replica) > 0) state.unclean.push_back(replica);
  }
}

// Those of `all`, in their order, that are in `others`, too.
std::vector<ServerId> among(const std::vector<ServerId>& all, const std::vector<ServerId>& others) {
  std::vector<ServerId> found;
  std::ranges::copy_if(all, std::back_inserter(found),
                       [&others](ServerId one) { return contains(others, one); });
  return found;
}

void move_to_front(std::vector<ServerId>& servers, ServerId server) {
  const auto found = std::ranges::find(servers, server);
  if (found != servers.end()) std::rotate(servers.begin(), found, found + 1);
}

std::vector<ServerId> moved_to_back(std::vector<ServerId> servers, const std::vector<ServerId>& last) {
  const std::vector<ServerId> back = among(servers, last);
  std::erase_if(servers, [&last](ServerId one) { return contains(last, one); });
  servers.insert(servers.end(), back.begin(), back.end());
  return servers;
}

// The replicas that may lead, the best first.
std::vector<ServerId> candidates(const BucketState& bucket, const LeaderAndIsr& state,
                                 const Electorate& replicas) {
  std::vector<ServerId> usable = among(bucket.replicas, replicas.usable);
  for (size_t i = replicas.in_leader_rack.size(); i > 0; --i)
    move_to_front(usable, replicas.in_leader_rack[i - 1]);
  std::vector<ServerId> in_sync = among(usable, state.isr);
  if (contains(in_sync, state.leader) && !contains(replicas.restarted, state.leader)) return {state.leader};
  if (in_sync.empty()) return moved_to_back(among(usable, state.eligible), replicas.last_resort);
  if (!state.standby_replicas.empty()) {
    move_to_front(in_sync, state.standby_replicas.front());
    move_to_front(in_sync, state.leader);
  }
  in_sync = moved_to_back(std::move(in_sync), replicas.last_resort);
  // A restarted server cannot detect a rollback of the rows since its last inventory record.
  const auto kept_running =
      std::ranges::find_if(in_sync, [&](ServerId one) { return !contains(replicas.restarted, one); });
  if (kept_running != in_sync.end()) move_to_front(in_sync, *kept_running);
  return in_sync;
}

}  // namespace

size_t min_in_sync_of(const BucketPlace& place, size_t of_cluster) {
  const auto options = model::TableOptions::parse(place.table->registration.properties);
  const size_t of_topic = options.ok() ? static_cast<size_t>(options->topic.min_in_sync) : 0;
  return std::max(of_cluster, std::min(of_topic, place.bucket->replicas.size()));
}

LeaderAndIsr elect_first(const State& state, const TableState& table, const std::vector<ServerId>& replicas) {
  LeaderAndIsr elected{.coordinator_epoch = state.epoch};
  for (ServerId replica : replicas) {
    if (state.is_reachable(replica)) elected.isr.push_back(replica);
  }
  const auto is_stalled = [&](ServerId replica) { return state.is_stalled(replica, table); };
  if (!std::ranges::all_of(elected.isr, is_stalled)) std::erase_if(elected.isr, is_stalled);
  if (!elected.isr.empty()) elected.leader = elected.isr.front();
  if (elected.isr.empty()) elected.isr = replicas;
  return elected;
}

LeaderAndIsr with_standby(const TableState& table, const std::vector<ServerId>& replicas,
                          LeaderAndIsr state) {
  std::vector<ServerId> candidates = std::exchange(state.standby_replicas, {});
  const std::string* wanted = table.registration.properties.find(model::kKvStandbyReplicaKey);
  if (!table.schema.has_primary_key() || wanted == nullptr || !model::equal_ignoring_case(*wanted, "true"))
    return state;
  if (state.leader == model::kNoServer) return state;
  candidates.insert(candidates.end(), replicas.begin(), replicas.end());
  std::erase(candidates, state.leader);
  candidates = among(candidates, state.isr);
  if (!candidates.empty()) state.standby_replicas = {candidates.front()};
  return state;
}

void set_in_sync(LeaderAndIsr& state, std::vector<ServerId> isr, size_t min_in_sync) {
  if (isr.size() >= min_in_sync) {
    state.eligible.clear();
  } else {
    state.eligible.insert(state.eligible.end(), state.isr.begin(), state.isr.end());
  }
  state.isr = std::move(isr);
  auto is_in_sync = [&state](ServerId replica) { return contains(state.isr, replica); };
  std::erase_if(state.eligible, is_in_sync);
  std::erase_if(state.unclean, is_in_sync);
}

LeaderAndIsr lead(const BucketState& bucket, ServerId leader, size_t min_in_sync, CoordinatorEpoch epoch) {
  LeaderAndIsr next = bucket.leadership;
  next.leader = leader;
  next.leader_epoch = next.leader_epoch.next();
  next.bucket_epoch = next.bucket_epoch.next();
  next.coordinator_epoch = epoch;
  if (contains(next.isr, leader)) return next;
  if (contains(next.eligible, leader)) {
    set_in_sync(next, {leader}, min_in_sync);
    return next;
  }
  next.isr = {leader};
  next.eligible.clear();
  next.unclean.clear();
  next.loss_epoch = next.leader_epoch;
  return next;
}

LeaderAndIsr settle(const BucketState& bucket, const Electorate& replicas) {
  const LeaderAndIsr& before = bucket.leadership;
  LeaderAndIsr next = before;
  leave_out_unclean(next, replicas.unclean);
  const bool nobody_has_more = next.isr.empty() && next.eligible.empty() && bucket.replicas.size() == 1;
  // After a restore, even a sole replica first checks its log and reports where it ends.
  if (nobody_has_more && replicas.usable == bucket.replicas && !awaits_restore_election(before))
    return lead({bucket.replicas, next}, bucket.replicas.front(), replicas.min_in_sync, replicas.epoch);

  const std::vector<ServerId> able = candidates(bucket, next, replicas);
  bool replaces_log = false;
  if (able.empty()) {
    next.leader = contains(replicas.unfit, before.leader) ? before.leader : model::kNoServer;
  } else {
    next.leader = able.front();
    std::vector<ServerId> in_sync = among(next.isr, replicas.usable);
    if (in_sync.empty()) in_sync = {next.leader};
    // INV-13: those that remain may yet find their logs incomplete.
    // Once there are eligible replicas, only the leader's AdjustIsr shows that they are not needed.
    // A crash is detected sooner than a power loss, so those that remain may have been down for longer.
    // A new leader may be unable to open its KV store, and then no replica could join the ISR again.
    const bool unproven = !next.eligible.empty() || (replicas.needs_store && next.leader != before.leader) ||
                          among(in_sync, replicas.restarted) == in_sync ||
                          !among(before.isr, replicas.incomplete).empty() ||
                          !among(before.isr, replicas.crashed).empty();
    set_in_sync(next, std::move(in_sync), unproven ? SIZE_MAX : replicas.min_in_sync);
    // The leader has not failed by the time of their retry: they may replace their logs with its own.
    if (next.leader == before.leader && !contains(replicas.incomplete, next.leader)) {
      for (ServerId retried : among(replicas.incomplete, replicas.restarted)) {
        std::erase(next.eligible, retried);
        replaces_log = true;
      }
    }
  }
  // INV-13: a new epoch fences the fetches of a replaced log, and the ISR changes that rest on them.
  const bool new_epoch =
      next.leader != before.leader || contains(replicas.restarted, next.leader) || replaces_log;
  if (!new_epoch && next == before) return before;
  if (new_epoch) next.leader_epoch = next.leader_epoch.next();
  next.bucket_epoch = next.bucket_epoch.next();
  next.coordinator_epoch = replicas.epoch;
  return next;
}

}  // namespace strom::coordinator
