#include "coordinator/assignment.h"

#include <algorithm>
#include <set>

#include "base/contains.h"

namespace strom::coordinator {
namespace {

using Servers = std::map<ServerId, model::TabletServerRegistration>;

// Servers in the order in which first replicas are given: by id, or, when all have a rack, one of each rack
// in turn.
std::vector<ServerId> order_servers(const Servers& servers, bool rack_aware) {
  std::vector<ServerId> ordered;
  if (!rack_aware) {
    for (const auto& [id, registration] : servers) ordered.push_back(id);
    return ordered;
  }
  std::map<std::string, std::vector<ServerId>> racks;
  for (const auto& [id, registration] : servers) racks[*registration.rack].push_back(id);
  for (size_t round = 0; ordered.size() < servers.size(); ++round) {
    for (const auto& [rack, ids] : racks) {
      if (round < ids.size()) ordered.push_back(ids[round]);
    }
  }
  return ordered;
}

// The other replicas of a bucket: the servers after the first one, from a shift on, those on a new rack
// before the rest.
std::vector<ServerId> follow(const std::vector<ServerId>& order, size_t first, size_t shift, size_t count,
                             const Servers& servers, bool rack_aware) {
  std::vector<ServerId> replicas{order[first]};
  std::set<std::string> racks;
  if (rack_aware) racks.insert(*servers.at(order[first]).rack);
  const size_t others = order.size() - 1;
  for (bool any_rack : {false, true}) {
    for (size_t step = 0; step < others && replicas.size() < count; ++step) {
      ServerId candidate = order[(first + 1 + (shift + step) % others) % order.size()];
      if (contains(replicas, candidate)) continue;
      if (rack_aware && !any_rack && !racks.insert(*servers.at(candidate).rack).second) continue;
      replicas.push_back(candidate);
    }
  }
  return replicas;
}

// The positions in `order` that get first replicas.
std::vector<size_t> leader_positions(const std::vector<ServerId>& order, const Servers& servers,
                                     std::string_view rack) {
  std::vector<size_t> all;
  std::vector<size_t> in_rack;
  for (size_t i = 0; i < order.size(); ++i) {
    all.push_back(i);
    if (!rack.empty() && servers.at(order[i]).rack == rack) in_rack.push_back(i);
  }
  return in_rack.empty() ? all : in_rack;
}

// Servers that were part of the cluster and are expected back, those with the most replicas first.
std::vector<ServerId> absent_servers(const State& state) {
  std::map<ServerId, int64_t> replicas;
  state.each_bucket([&](const BucketPlace& place, const TableBucket&) {
    for (const ServerId server : place.bucket->replicas) ++replicas[server];
  });
  std::vector<ServerId> absent;
  for (const auto& [server, incarnation] : state.known_servers.incarnations) {
    const auto tag = state.server_tags.tags.find(server);
    const bool removed =
        tag != state.server_tags.tags.end() && tag->second == model::ServerTag::kPermanentOffline;
    if (!removed && !state.servers.contains(server)) absent.push_back(server);
  }
  std::ranges::sort(absent, {}, [&](ServerId server) { return std::pair(-replicas[server], server); });
  return absent;
}

}  // namespace

Servers servers_for_replicas(const State& state, int32_t wanted, size_t min_in_sync) {
  Servers servers = state.servers;
  for (const auto& [server, tag] : state.server_tags.tags) {
    if (tag == model::ServerTag::kPermanentOffline) servers.erase(server);
  }
  Servers reachable = servers;
  for (const ServerId server : state.crashed) reachable.erase(server);
  Servers sound = reachable;
  for (const auto& [server, stall] : state.stalls) sound.erase(server);
  if (std::ssize(sound) >= wanted) return sound;
  if (std::ssize(reachable) >= wanted) return reachable;
  if (std::ssize(servers) >= wanted || reachable.size() < std::max<size_t>(min_in_sync, 1)) return servers;
  // Their racks do not matter: every bucket gets all of these servers.
  Servers padded = servers;
  for (const ServerId server : absent_servers(state)) {
    if (std::ssize(padded) < wanted) padded.try_emplace(server);
  }
  return std::ssize(padded) == wanted ? padded : servers;
}

Result<std::map<BucketId, std::vector<ServerId>>> accept_assignment(
    const State& state, const std::vector<std::vector<ServerId>>& chosen, int32_t bucket_count,
    int32_t replication_factor) {
  constexpr ErrorCode kRefused = ErrorCode::kInvalidReplicationFactor;
  if (std::ssize(chosen) != bucket_count)
    return make_error(kRefused, "the assignment has {} buckets, expected {}", chosen.size(), bucket_count);
  const auto is_alive = [&state](ServerId server) { return state.is_reachable(server); };
  std::map<BucketId, std::vector<ServerId>> assignment;
  for (const std::vector<ServerId>& replicas : chosen) {
    const std::set<ServerId> distinct(replicas.begin(), replicas.end());
    if (std::ssize(replicas) != replication_factor || distinct.size() != replicas.size())
      return make_error(kRefused, "expected {} different servers for each bucket", replication_factor);
    for (const ServerId server : replicas) {
      const auto tag = state.server_tags.tags.find(server);
      if ((tag != state.server_tags.tags.end() && tag->second == model::ServerTag::kPermanentOffline) ||
          (!state.servers.contains(server) && !state.known_servers.incarnations.contains(server))) {
        return make_error(kRefused, "tablet server {} is unknown or decommissioned; assign another", server);
      }
    }
    if (std::ranges::none_of(replicas, is_alive))
      return make_error(kRefused, "a bucket is assigned only to servers that are down; assign a live one");
    assignment.emplace(BucketId(static_cast<int32_t>(assignment.size())), replicas);
  }
  return assignment;
}

Result<std::map<BucketId, std::vector<ServerId>>> assign_replicas(int32_t bucket_count,
                                                                  int32_t replication_factor,
                                                                  const Servers& servers, uint64_t random,
                                                                  std::string_view leader_rack) {
  if (replication_factor < 1) {
    return make_error(ErrorCode::kInvalidReplicationFactor,
                      "the replication factor is {}, expected 1 or more", replication_factor);
  }
  if (servers.size() < static_cast<size_t>(replication_factor)) {
    return make_error(ErrorCode::kInvalidReplicationFactor,
                      "the replication factor is {}, but only {} tablet servers are available; lower it or "
                      "start more servers",
                      replication_factor, servers.size());
  }
  const bool rack_aware =
      std::ranges::all_of(servers, [](const auto& entry) { return entry.second.rack.has_value(); });
  const std::vector<ServerId> order = order_servers(servers, rack_aware);
  const std::vector<size_t> leaders = leader_positions(order, servers, leader_rack);
  const size_t start = random % leaders.size();
  size_t shift = (random >> 32) % order.size();
  std::map<BucketId, std::vector<ServerId>> assignment;
  for (int32_t bucket = 0; bucket < bucket_count; ++bucket) {
    if (bucket > 0 && static_cast<size_t>(bucket) % leaders.size() == 0) ++shift;
    const size_t first = leaders[(static_cast<size_t>(bucket) + start) % leaders.size()];
    assignment[BucketId(bucket)] =
        follow(order, first, shift, static_cast<size_t>(replication_factor), servers, rack_aware);
  }
  return assignment;
}

}  // namespace strom::coordinator
