// Rebalancing: replicas and leaders are brought to other servers, some buckets at a time.
#include <algorithm>

#include "base/contains.h"
#include "base/uuid.h"
#include "coordinator/leader_rack.h"
#include "coordinator/rebalance/moves.h"
#include "coordinator/rebalance/rack_leaders.h"
#include "coordinator/rebalance/resize.h"
#include "coordinator/table_names.h"
#include "coordinator/wal/rules.h"
#include "model/node_paths.h"

namespace strom::coordinator {

using model::BucketMove;
using model::RebalanceStatus;
using Progress = RebalanceState::Progress;

namespace {

constexpr size_t kMaxMoves = 5000;           // of one rebalance: its node has to stay below a megabyte
constexpr size_t kMovesAtOnce = 16;          // buckets that are on their way
constexpr int64_t kMoveTimeoutMs = 120'000;  // then others don't wait for it any more

Layout layout_of(const State& state) {
  Layout layout;
  for (const auto& [path, table] : state.tables) {
    if (const auto rack = leader_rack_of(table); !rack.empty()) layout.leader_racks[table.id()] = rack;
  }
  for (const auto& [server, registration] : state.reachable_servers()) {
    // A stalled server gets nothing new, but a tag still drains it.
    const bool tagged = state.server_tags.tags.contains(server);
    if (tagged || !state.stalls.contains(server))
      layout.servers[server] = {registration.rack.value_or(""), tagged};
  }
  for (const auto& [server, tag] : state.server_tags.tags) {
    // Its replicas are made anew elsewhere.
    if (!state.is_reachable(server) && tag == model::ServerTag::kPermanentOffline)
      layout.servers[server].leaves = true;
  }
  state.each_bucket([&](const BucketPlace& place, const TableBucket& bucket) {
    const ServerId leader = place.bucket->leadership.leader;
    // A crashed server stays the leader of a bucket that has no other replica, but cannot hand it over.
    if (state.is_reachable(leader) && layout.servers.contains(leader))
      layout.buckets[bucket] = {place.bucket->replicas, leader};
  });
  return layout;
}

// The balance counts on the leaders that stay, so they must not return to another preferred replica later.
void prefer_current_leaders(const Layout& layout, std::map<TableBucket, Placement>& placements) {
  for (auto [bucket, placement] : layout.buckets) {
    const auto leader = std::ranges::find(placement.replicas, placement.leader);
    if (leader == placement.replicas.begin() || leader == placement.replicas.end()) continue;
    std::rotate(placement.replicas.begin(), leader, leader + 1);
    placements.try_emplace(bucket, std::move(placement));
  }
}

void put_rebalance(model::Rebalance task, Plan& plan) {
  plan.writes.push_back(
      metastore::Operation::put(std::string(model::node_paths::kRebalance), to_buffer(task.to_json())));
  plan.changes.push_back(PutRebalance{std::move(task)});
}

// Not the end: a move that took too long goes on beside the others.
bool is_open(RebalanceStatus status) {
  return status == RebalanceStatus::kNotStarted || status == RebalanceStatus::kRunning ||
         status == RebalanceStatus::kTimedOut;
}

bool has_all(const std::vector<ServerId>& all, const std::vector<ServerId>& some) {
  return std::ranges::all_of(some, [&all](ServerId one) { return contains(all, one); });
}

// A move that only adds replicas, for a higher replication factor.
bool only_adds(const BucketMove& move) {
  return move.new_replicas.size() > move.old_replicas.size() && has_all(move.new_replicas, move.old_replicas);
}

bool awaits_added_replicas(const BucketState& bucket, const BucketMove& move) {
  return only_adds(move) && std::ranges::any_of(move.new_replicas, [&](ServerId server) {
           return !contains(move.old_replicas, server) && !contains(bucket.leadership.isr, server);
         });
}

bool is_done(const State& state, const TableBucket& name, const BucketState& bucket, const BucketMove& move) {
  // Another may lead since the one that was meant has gone.
  return bucket.replicas == move.new_replicas && !awaits_added_replicas(bucket, move) &&
         (bucket.leadership.leader == move.new_leader || !state.is_sound(move.new_leader, name));
}

bool is_ready(const State& state, const TableBucket& name, const BucketState& bucket,
              const BucketMove& move) {
  if (awaits_added_replicas(bucket, move)) return false;
  const bool only_leader = has_all(move.new_replicas, bucket.replicas);
  return state.is_sound(move.new_leader, name) && contains(bucket.leadership.isr, move.new_leader) &&
         (only_leader || has_all(bucket.leadership.isr, move.new_replicas));
}

// Brings a bucket back to the replicas that it had, as long as it still has them all: what has moved already
// stays, since the others are being deleted. False while none of them could lead, or while the bucket would
// be left with fewer copies than writes need.
bool undo(const State& state, const BucketPlace& place, const TableBucket& name, const BucketMove& move,
          size_t min_in_sync, Moves& moves) {
  const BucketState& bucket = *place.bucket;
  const std::vector<ServerId>& isr = bucket.leadership.isr;
  if (has_all(move.old_replicas, bucket.replicas) || !has_all(bucket.replicas, move.old_replicas))
    return true;
  const auto copies = static_cast<size_t>(
      std::ranges::count_if(isr, [&move](ServerId server) { return contains(move.old_replicas, server); }));
  if (copies < std::min(min_in_sync, isr.size())) return false;
  ServerId leader = bucket.leadership.leader;
  for (size_t i = 0; i < move.old_replicas.size() && !contains(move.old_replicas, leader); ++i) {
    const ServerId other = move.old_replicas[i];
    if (contains(isr, other) && state.is_usable(other, name)) leader = other;
  }
  if (!contains(move.old_replicas, leader)) return false;
  moves.assign(place, name, move.old_replicas, leader);
  return true;
}

// What comes next for one bucket. `has_store`: the next leader can open its KV store.
Progress advance(const State& state, const TableBucket& name, const BucketMove& move, Progress progress,
                 bool has_store, Timestamp now, size_t min_in_sync, Moves& moves) {
  const auto place = state.find_bucket(name);
  if (!place) return {RebalanceStatus::kFailed, now};  // dropped
  const BucketState& bucket = *place->bucket;
  if (is_done(state, name, bucket, move)) return {RebalanceStatus::kCompleted, now};
  if (progress.status == RebalanceStatus::kNotStarted) progress = {RebalanceStatus::kRunning, now};
  if (is_diskless(*place->table)) {
    if (!state.is_sound(move.new_leader, name)) return {RebalanceStatus::kFailed, now};
    moves.hand_over(*place, name, move.new_leader);
  } else if (!has_all(bucket.replicas, move.new_replicas)) {
    moves.add(*place, name, move.new_replicas);
  } else if (is_ready(state, name, bucket, move)) {
    if (has_store || !place->table->schema.has_primary_key() || bucket.leadership.leader == move.new_leader) {
      moves.assign(*place, name, move.new_replicas, move.new_leader);
    } else {
      moves.prepare(*place, name, move.new_leader);
      if (now - progress.since >= kMoveTimeoutMs) progress.status = RebalanceStatus::kTimedOut;
    }
  } else if (now - progress.since >= kMoveTimeoutMs) {
    const bool may_come =
        std::ranges::all_of(move.new_replicas, [&](ServerId server) { return state.is_sound(server, name); });
    // Added replicas stay, and catch up when their server returns.
    if (!may_come && (only_adds(move) || undo(state, *place, name, move, min_in_sync, moves)))
      return {RebalanceStatus::kFailed, now};
    progress.status = RebalanceStatus::kTimedOut;
  }
  return progress;
}

// Also corrects the number of replicas, which a cancelled or failed move may have left wrong.
Result<std::map<TableBucket, Placement>> resize_and_balance(const State& state, Layout layout,
                                                            const StartRebalance& event) {
  const std::vector<Goal>& goals = event.goals;
  auto in_racks = place_leaders_in_racks(layout, [&event](const TableBucket& bucket) {
    return event.misplaced.empty() || event.misplaced.contains(bucket);
  });
  std::map<TableBucket, Placement> resized;
  if (contains(goals, Goal::kReplicas)) {
    for (const auto& [path, table] : state.tables) resized.merge(resize_replicas(table, layout));
  }
  resized.merge(in_racks);
  auto placements = balance(layout, goals);
  if (placements.ok()) placements->merge(resized);
  for (const auto& [id, path] : state.paths) {
    if (!placements.ok()) placements = with_table_name(placements.error(), id, state);
  }
  return placements;
}

Status check_resizable(const State& state, const Settings& settings, const TableState& altered) {
  const size_t factor = replication_factor_of(altered);
  const size_t minimum = min_in_sync(state, settings);
  const size_t before = replication_factor_of(*state.find_table(altered.id()));
  const auto available =
      static_cast<size_t>(std::ranges::count_if(state.reachable_servers(), [&state](const auto& server) {
        return !state.server_tags.tags.contains(server.first) && !state.stalls.contains(server.first);
      }));
  std::string obstacle;
  if (factor > before && factor > available)
    obstacle = fmt::format("the number of live, untagged tablet servers is {}; start more", available);
  if (factor < before && factor < minimum) {
    obstacle = fmt::format(
        "writes need {} in-sync replicas; lower log.replica.min-in-sync-replicas-number first", minimum);
  }
  state.each_bucket([&](const BucketPlace& place, const TableBucket& bucket) {
    if (bucket.table != altered.id() || !obstacle.empty()) return;
    if (factor != before && !state.is_reachable(place.bucket->leadership.leader)) {
      obstacle =
          fmt::format("bucket {} of {} has no leader; retry when it has one", bucket.bucket, place.path());
    } else if (factor != before && state.stalls.contains(place.bucket->leadership.leader)) {
      obstacle = fmt::format("the leader of bucket {} of {} is stalled; retry when it has recovered",
                             bucket.bucket, place.path());
    } else if (state.is_rebalancing() && state.rebalance->progress.contains(bucket) &&
               is_open(state.rebalance->progress.at(bucket).status)) {
      obstacle = "its buckets are being moved; wait with `strom cluster rebalance status --follow`";
    }
  });
  if (obstacle.empty()) return {};
  if (factor == before)
    return make_error(ErrorCode::kInvalidAlterTable, "cannot change the leader rack of {}: {}", altered.path,
                      obstacle);
  return make_error(ErrorCode::kInvalidAlterTable, "cannot change the replication factor of {} to {}: {}",
                    altered.path, factor, obstacle);
}

// The leaders are placed first, because a bucket that shrinks keeps its leader.
std::map<TableBucket, Placement> placements_after_alter(const State& state, const TableState& altered) {
  Layout layout = layout_of(state);
  layout.leader_racks.clear();
  if (const auto rack = leader_rack_of(altered); !rack.empty()) layout.leader_racks[altered.id()] = rack;
  auto in_rack = place_leaders_in_racks(layout, [](const TableBucket&) { return true; });
  auto placements = resize_replicas(altered, layout);
  placements.merge(in_rack);
  return placements;
}

}  // namespace

Status plan_resize(const State& state, const Settings& settings, const TableState& altered, Timestamp now,
                   Plan& plan) {
  STROM_TRY(check_resizable(state, settings, altered));
  model::Rebalance task{.status = RebalanceStatus::kRunning};
  if (state.is_rebalancing()) {
    task = state.rebalance->task;
  } else {
    const std::string last = state.rebalance ? state.rebalance->task.id : "";
    task.id = make_uuid(std::hash<std::string>()(last), static_cast<uint64_t>(now.value));
  }
  std::vector<TableBucket> added;
  for (auto& [bucket, placement] : placements_after_alter(state, altered)) {
    if (task.moves.size() >= kMaxMoves && !task.moves.contains(bucket)) continue;
    const BucketState& before = *state.find_bucket(bucket)->bucket;
    task.moves[bucket] = {before.leadership.leader, placement.leader, before.replicas,
                          std::move(placement.replicas)};
    added.push_back(bucket);
  }
  if (added.empty()) return {};
  put_rebalance(std::move(task), plan);
  for (const TableBucket& bucket : added) plan.changes.push_back(PutProgress{bucket, {}});
  return {};
}

Status check_is_last_rebalance(const State& state, const std::string& id) {
  if (!state.rebalance)
    return make_error(ErrorCode::kNoRebalanceInProgress,
                      "rebalance {} not found: no rebalance has been started", id);
  if (state.rebalance->task.id == id) return {};
  return make_error(ErrorCode::kNoRebalanceInProgress, "rebalance {} not found: the latest is {}", id,
                    state.rebalance->task.id);
}

Plan plan_start_rebalance(const State& state, const StartRebalance& event, const Input& input) {
  Plan plan;
  if (state.is_rebalancing()) {
    plan.reply = make_error(ErrorCode::kRebalanceFailure,
                            "rebalance {} is still in progress; cancel it or wait until it completes",
                            state.rebalance->task.id);
    return plan;
  }
  const Layout layout = layout_of(state);
  auto placements = resize_and_balance(state, layout, event);
  if (!placements.ok()) {
    plan.reply = std::move(placements).error();
    return plan;
  }
  if (contains(event.goals, Goal::kLeaders)) prefer_current_leaders(layout, *placements);
  model::Rebalance task{.id = make_uuid(input.random, static_cast<uint64_t>(input.now.value))};
  for (auto& [bucket, placement] : *placements) {
    if (task.moves.size() == kMaxMoves) break;
    const Placement& before = layout.buckets.at(bucket);
    task.moves[bucket] = {before.leader, placement.leader, before.replicas, std::move(placement.replicas)};
  }
  task.status = task.moves.empty() ? RebalanceStatus::kCompleted : RebalanceStatus::kRunning;
  plan.answer = task.id;
  put_rebalance(std::move(task), plan);
  return plan;
}

Plan plan_cancel_rebalance(const State& state, const Settings& settings, const CancelRebalance& event) {
  Plan plan;
  if (event.id) plan.reply = check_is_last_rebalance(state, *event.id);
  if (!plan.reply.ok()) return plan;
  if (!state.is_rebalancing()) return plan;
  const size_t minimum = min_in_sync(state, settings);
  Moves moves(state, minimum, plan);
  for (const auto& [bucket, move] : state.rebalance->task.moves) {
    if (!is_open(state.rebalance->progress.at(bucket).status)) continue;
    const auto place = state.find_bucket(bucket);
    const bool done = place && is_done(state, bucket, *place->bucket, move);
    if (place && !done) (void)undo(state, *place, bucket, move, minimum, moves);
    plan.changes.push_back(
        PutProgress{bucket, {done ? RebalanceStatus::kCompleted : RebalanceStatus::kCancelled, {}}});
  }
  moves.finish();
  model::Rebalance task = state.rebalance->task;
  task.status = RebalanceStatus::kCancelled;
  put_rebalance(std::move(task), plan);
  return plan;
}

Plan plan_continue_rebalance(const State& state, const Settings& settings, const ContinueRebalance& event,
                             Timestamp now) {
  Plan plan;
  if (!state.is_rebalancing()) return plan;
  const RebalanceState& rebalance = *state.rebalance;
  auto running = static_cast<size_t>(std::ranges::count_if(rebalance.progress, [](const auto& entry) {
    return entry.second.status == RebalanceStatus::kRunning;
  }));
  const size_t minimum = min_in_sync(state, settings);
  Moves moves(state, minimum, plan);
  bool any_open = false;
  for (const auto& [bucket, move] : rebalance.task.moves) {
    const Progress before = rebalance.progress.at(bucket);
    if (!is_open(before.status)) continue;
    any_open = true;
    if (before.status == RebalanceStatus::kNotStarted && running++ >= kMovesAtOnce) continue;
    const Progress after =
        advance(state, bucket, move, before, event.ready.contains(bucket), now, minimum, moves);
    if (after != before) plan.changes.push_back(PutProgress{bucket, after});
  }
  moves.finish();
  if (!any_open) {
    model::Rebalance task = rebalance.task;
    task.status = RebalanceStatus::kCompleted;
    put_rebalance(std::move(task), plan);
  }
  return plan;
}

}  // namespace strom::coordinator
