// Tablet servers that come and go, and replicas that are gone.
#include <algorithm>

#include "base/contains.h"
#include "coordinator/dropped/plan.h"
#include "coordinator/settlement.h"
#include "coordinator/wal/rules.h"
#include "model/node_paths.h"

namespace strom::coordinator {

using metastore::Operation;
namespace node_paths = model::node_paths;

namespace {

void know(ServerId server, model::Incarnation incarnation, model::KnownServers& known) {
  if (incarnation == model::kNoIncarnation) {
    known.incarnations.erase(server);
  } else {
    known.incarnations[server] = incarnation;
  }
}

// Replicas that were to be closed or deleted while the server was away.
void stop_left_over(const State& state, ServerId server, Plan& plan) {
  StopReplicas stop{server, {}};
  state.each_bucket([&](const BucketPlace& place, const TableBucket& bucket) {
    const LeaderAndIsr& now = place.bucket->leadership;
    if (contains(now.strays, server) && !awaits_recovery(*place.table, now))
      stop.replicas.push_back({bucket, true, now.leader_epoch, false, now.loss_epoch});
  });
  for (const auto& [key, deletion] : state.deletions) {
    for (const auto& [bucket, replica] : deletion.remaining) {
      // Whoever deletes a bucket of a dropped table does so whatever epoch it knows.
      if (replica == server) stop.replicas.push_back({bucket, true, LeaderEpoch(INT32_MAX), true});
    }
  }
  for (const auto& [id, dropped] : state.dropped)
    std::ranges::move(closing_stops(dropped.table, server), std::back_inserter(stop.replicas));
  for (const auto& [id, replacement] : state.replacements) {
    for (const auto& [name, partition] : replacement.partitions)
      std::ranges::move(closing_stops(partition, server), std::back_inserter(stop.replicas));
  }
  if (!stop.replicas.empty()) plan.sends.push_back(std::move(stop));
}

bool has_replicas(const Deletion& deletion, const TableBucket& bucket) {
  const auto next = deletion.remaining.lower_bound({bucket, ServerId(INT32_MIN)});
  return next != deletion.remaining.end() && next->first == bucket;
}

}  // namespace

bool is_decommissioned(const State& state, ServerId server) {
  const auto tag = state.server_tags.tags.find(server);
  return !state.servers.contains(server) && tag != state.server_tags.tags.end() &&
         tag->second == model::ServerTag::kPermanentOffline;
}

Plan plan_servers_changed(const State& state, const Settings& settings, const ServersChanged& event) {
  Plan plan{.in_parts = true};
  Settlement settlement(state, min_in_sync(state, settings), plan);
  for (ServerId server : event.left) {
    if (!state.servers.contains(server)) continue;
    settlement.leave(server);
    plan.changes.push_back(EraseServer{server});
  }
  model::KnownServers known = state.known_servers;
  for (const auto& [server, registration] : event.joined) {
    settlement.join(server, registration);
    know(server, registration.life.incarnation, known);
    plan.changes.push_back(PutServer{server, registration});
  }
  if (plan.changes.empty()) return plan;
  state.each_bucket(
      [&](const BucketPlace& place, const TableBucket& bucket) { settlement.decide(place, bucket); });
  // After the buckets: a coordinator that takes over before all are written finds the same servers unclean.
  if (known != state.known_servers) {
    plan.writes.push_back(Operation::put(std::string(node_paths::kKnownServers), to_buffer(known.to_json())));
    plan.changes.push_back(PutKnownServers{std::move(known)});
  }
  settlement.tell_servers();
  for (const auto& [server, registration] : event.joined) stop_left_over(state, server, plan);
  return plan;
}

Plan plan_stop_server(const State& state, const Settings& settings, const StopServer& event) {
  Plan plan;
  const auto server = state.servers.find(event.server);
  const bool is_known =
      server != state.servers.end() &&
      (event.incarnation == model::kNoIncarnation || event.incarnation == server->second.life.incarnation);
  if (!is_known) {
    plan.reply = make_error(ErrorCode::kServerNotExist,
                            "tablet server {} is not registered, or has restarted", event.server);
    return plan;
  }
  plan.in_parts = true;
  if (!state.stopping.contains(event.server)) plan.changes.push_back(PutStopping{event.server});
  Settlement settlement(state, min_in_sync(state, settings), plan);
  settlement.stop(event.server);
  StopServer::Answer still_led;
  state.each_bucket([&](const BucketPlace& place, const TableBucket& bucket) {
    const ServerId leader = settlement.decide(place, bucket);
    if (leader == event.server && place.bucket->replicas.size() > 1) still_led.push_back(bucket);
  });
  settlement.tell_servers();
  plan.answer = std::move(still_led);
  return plan;
}

Plan plan_crash_verdict(const State& state, const Settings& settings, const CrashVerdict& event) {
  Plan plan{.in_parts = true};
  const auto server = state.servers.find(event.server);
  if (server == state.servers.end() || server->second.life.incarnation != event.incarnation ||
      state.crashed.contains(event.server) == event.crashed)
    return plan;
  plan.changes.emplace_back(PutCrashed{event.server, event.crashed});
  Settlement settlement(state, min_in_sync(state, settings), plan);
  if (event.crashed) {
    settlement.crash(event.server);
  } else {
    settlement.reconnect(event.server);
  }
  state.each_bucket(
      [&](const BucketPlace& place, const TableBucket& bucket) { settlement.decide(place, bucket); });
  settlement.tell_servers();
  if (!event.crashed) stop_left_over(state, event.server, plan);
  return plan;
}

Plan plan_stall_verdicts(const State& state, const Settings& settings, const StallVerdicts& event) {
  Plan plan{.in_parts = true};
  Stalls stalls = event.stalls;
  std::erase_if(stalls, [&state](const auto& entry) {
    const auto server = state.servers.find(entry.first);
    return server == state.servers.end() || server->second.life.incarnation != entry.second.incarnation;
  });
  const bool changed = stalls != state.stalls;
  if (changed) plan.changes.emplace_back(PutStalls{stalls});
  Settlement settlement(state, min_in_sync(state, settings), plan);
  settlement.set_stalls(stalls);
  state.each_bucket([&](const BucketPlace& place, const TableBucket& bucket) {
    const auto is_stalled = [&](ServerId server) { return state.is_stalled(server, *place.table); };
    if (changed || std::ranges::any_of(place.bucket->leadership.isr, is_stalled))
      settlement.decide(place, bucket);
  });
  settlement.tell_servers();
  for (const auto& [server, before] : state.stalls) {
    if (before.silent && !(stalls.contains(server) && stalls.at(server).silent))
      stop_left_over(state, server, plan);
  }
  return plan;
}

Plan plan_replicas_stopped(const State& state, const ReplicasStopped& event) {
  Plan plan{.removes_in_steps = true};
  std::map<DeletionKey, Deletion> touched;
  std::vector<TableBucket> gone;  // of which no replica is left
  for (const TableBucket& bucket : event.stopped) {
    if (const auto place = state.find_bucket(bucket)) {
      LeaderAndIsr next = place->bucket->leadership;
      if (std::erase(next.strays, event.server) > 0) put_leadership(*place, bucket, std::move(next), plan);
      continue;
    }
    const DeletionKey key{bucket.table, bucket.partition};
    auto found = state.deletions.find(key);
    if (found == state.deletions.end()) continue;
    const auto [entry, added] = touched.try_emplace(key, found->second);
    Deletion& deletion = entry->second;
    if (added)
      std::erase_if(deletion.remaining,
                    [&](const auto& one) { return is_decommissioned(state, one.second); });
    const bool was_left = deletion.remaining.erase({bucket, event.server}) > 0;
    if (was_left && !has_replicas(deletion, bucket)) gone.push_back(bucket);
  }
  // Not all at the end: thousands of nodes are more than ZooKeeper removes in one commit.
  for (const TableBucket& bucket : gone) {
    if (!touched.at({bucket.table, bucket.partition}).remaining.empty())
      plan.writes.push_back(Operation::remove_tree(node_paths::bucket(bucket)));
  }
  for (auto& [key, deletion] : touched) {
    if (!deletion.remaining.empty()) {
      plan.changes.push_back(PutDeletion{std::move(deletion)});
      continue;
    }
    plan.writes.push_back(Operation::remove_tree(deletion.partition
                                                     ? node_paths::partition_assignment(*deletion.partition)
                                                     : node_paths::table_assignment(deletion.table)));
    plan.changes.push_back(EraseDeletion{key});
  }
  return plan;
}

}  // namespace strom::coordinator
