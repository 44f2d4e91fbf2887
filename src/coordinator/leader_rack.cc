#include "coordinator/leader_rack.h"

#include <algorithm>
#include <set>
#include <string>

#include <fmt/ranges.h>

#include "base/display_text.h"

namespace strom::coordinator {

namespace {

bool is_in_service(const State& state, ServerId server) {
  return state.is_reachable(server) && !state.stopping.contains(server) &&
         !state.server_tags.tags.contains(server);
}

bool is_in_service_in(const State& state, ServerId server, std::string_view rack) {
  return is_in_service(state, server) && state.servers.at(server).rack == rack;
}

}  // namespace

std::string_view leader_rack_of(const TableState& table) {
  const std::string* rack = table.registration.properties.find(model::kLeaderRackKey);
  return rack == nullptr ? std::string_view() : std::string_view(*rack);
}

bool is_registered_rack(const State& state, std::string_view rack) {
  return std::ranges::any_of(state.servers, [rack](const auto& entry) { return entry.second.rack == rack; });
}

Status check_leader_rack(const State& state, const model::Properties& properties) {
  const std::string* rack = properties.find(model::kLeaderRackKey);
  if (rack == nullptr || is_registered_rack(state, *rack)) return {};
  // A rack that another table names is down rather than misspelled.
  for (const auto& [path, table] : state.tables) {
    if (leader_rack_of(table) == *rack) return {};
  }
  std::set<std::string> racks;
  for (const auto& [id, server] : state.servers) {
    if (server.rack) racks.insert(*server.rack);
  }
  const std::string remedy = racks.empty() ? std::string("set tablet-server.rack on the servers first")
                                           : fmt::format("valid values: {}", fmt::join(racks, ", "));
  return make_error(ErrorCode::kInvalidConfig, "'{}' is '{}', but no live tablet server is in that rack; {}",
                    model::kLeaderRackKey, excerpt(*rack), remedy);
}

ServerId preferred_leader(const State& state, const BucketPlace& place) {
  const std::vector<ServerId>& replicas = place.bucket->replicas;
  if (const std::string_view rack = leader_rack_of(*place.table); !rack.empty()) {
    for (const ServerId server : replicas) {
      if (is_in_service_in(state, server, rack) && !state.is_stalled(server, *place.table)) return server;
    }
  }
  return replicas.empty() ? model::kNoServer : replicas.front();
}

bool needs_replica_in_leader_rack(const State& state, const BucketPlace& place) {
  const std::string_view rack = leader_rack_of(*place.table);
  if (rack.empty() || !state.is_reachable(place.bucket->leadership.leader)) return false;
  for (const ServerId server : place.bucket->replicas) {
    if (!is_in_service(state, server) || is_in_service_in(state, server, rack)) return false;
  }
  return std::ranges::any_of(state.servers, [&](const auto& entry) {
    return is_in_service_in(state, entry.first, rack) && !state.stalls.contains(entry.first);
  });
}

}  // namespace strom::coordinator
