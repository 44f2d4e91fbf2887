// What the operator says of tablet servers.

#include "base/contains.h"
#include "coordinator/plan.h"
#include "model/node_paths.h"

namespace strom::coordinator {

using metastore::Operation;

namespace {

bool holds_replicas(const State& state, ServerId server) {
  bool holds = false;
  state.each_bucket([&](const BucketPlace& place, const TableBucket&) {
    holds = holds || contains(place.bucket->replicas, server);
  });
  return holds;
}

Status check_tag(const State& state, const TagServers& event, ServerId server) {
  const auto tag = state.server_tags.tags.find(server);
  const bool other_tag = tag != state.server_tags.tags.end() && tag->second != event.tag;
  if (event.remove) {
    if (!other_tag) return {};
    return make_error(ErrorCode::kSeverTagNotExist, "server {} has the tag {}, not {}", server,
                      to_string(tag->second), to_string(event.tag));
  }
  // Tagging a dead server is the only way to have its replicas recreated elsewhere.
  if (!state.servers.contains(server) && !holds_replicas(state, server)) {
    return make_error(
        ErrorCode::kServerNotExist,
        "failed to tag server {}: no live tablet server has this ID, and no replica is assigned to it",
        server);
  }
  if (!other_tag) return {};
  return make_error(ErrorCode::kSeverTagAlreadyExist,
                    "server {} already has the tag {}; remove it before adding {}", server,
                    to_string(tag->second), to_string(event.tag));
}

Result<std::vector<ServerId>> tagged_servers(const State& state, const TagServers& event) {
  std::vector<ServerId> servers = event.servers;
  for (const std::string& rack : event.racks) {
    const size_t before = servers.size();
    for (const auto& [server, registration] : state.servers) {
      if (registration.rack == rack) servers.push_back(server);
    }
    if (servers.size() == before && !event.remove)
      return make_error(ErrorCode::kServerNotExist, "no live tablet server in rack '{}'", rack);
  }
  for (ServerId server : servers) STROM_TRY(check_tag(state, event, server));
  return servers;
}

}  // namespace

Plan plan_tag_servers(const State& state, const TagServers& event) {
  Plan plan;
  auto servers = tagged_servers(state, event);
  if (!servers.ok()) {
    plan.reply = std::move(servers).error();
    return plan;
  }
  model::ServerTags next = state.server_tags;
  for (ServerId server : *servers) {
    if (event.remove) {
      next.tags.erase(server);
    } else {
      next.tags[server] = event.tag;
    }
  }
  if (next == state.server_tags) return plan;
  const std::string path(model::node_paths::kServerTags);
  plan.writes.push_back(next.tags.empty() ? Operation::remove_tree(path)
                                          : Operation::put(path, to_buffer(next.to_json())));
  plan.changes.push_back(PutServerTags{std::move(next)});
  return plan;
}

}  // namespace strom::coordinator
