#include "coordinator/feature_gate.h"

#include <set>
#include <string>
#include <vector>

#include <fmt/ranges.h>

#include "base/logging.h"
#include "coordinator/registrations.h"
#include "model/cluster_marker.h"
#include "model/node_paths.h"

namespace strom::coordinator {

using async::Task;
using metastore::Operation;

namespace {

// A server that the operator has given up cannot hold the cluster back. It gets no role if it returns.
std::set<ServerId> replica_holders(const State& state) {
  std::set<ServerId> holders;
  state.each_bucket([&](const BucketPlace& place, const TableBucket&) {
    holders.insert(place.bucket->replicas.begin(), place.bucket->replicas.end());
  });
  for (const auto& [server, tag] : state.server_tags.tags) {
    if (tag == model::ServerTag::kPermanentOffline) holders.erase(server);
  }
  return holders;
}

// Returns what the operator must do first, one entry per server.
Task<Result<std::vector<std::string>>> gate_obstacles(Coordinator& coordinator, std::string_view feature) {
  metastore::Metastore& store = coordinator.store();
  std::vector<std::string> obstacles;
  const Registrations servers = STROM_CO_TRY(co_await read_registrations(store));
  for (const auto& [server, listed] : servers.features) {
    if (!listed.lists(feature)) obstacles.push_back(fmt::format("upgrade tablet server {}", server));
  }
  for (const ServerId server : replica_holders(coordinator.state())) {
    if (servers.admitted.contains(server)) continue;
    obstacles.push_back(
        fmt::format("start tablet server {} with this release, or tag it PERMANENT_OFFLINE", server));
  }
  const auto ids = STROM_CO_TRY(co_await store.children(std::string(model::node_paths::kCoordinatorIds)));
  for (const std::string& id : ids) {
    const auto node = STROM_CO_TRY(co_await store.get(model::node_paths::coordinator_id(id)));
    if (!node || STROM_CO_TRY(model::FeatureList::parse_json(as_text(node->data))).lists(feature)) continue;
    const auto address = STROM_CO_TRY(model::CoordinatorAddress::parse_json(as_text(node->data)));
    obstacles.push_back(fmt::format("upgrade the coordinator at {}", model::to_string(address.endpoints)));
  }
  co_return obstacles;
}

// A server that has registered since the check loses its role, because the coordinator watches the features.
Task<Status> record_feature(Coordinator& coordinator, std::string_view feature) {
  metastore::Metastore& store = coordinator.store();
  const std::string epoch_path(model::node_paths::kCoordinatorEpoch);
  const std::string marker_path(model::ClusterMarker::kNode);
  const auto epoch = STROM_CO_TRY(co_await store.get(epoch_path));
  if (epoch && as_text(epoch->data) == model::encode_coordinator_epoch(coordinator.state().epoch)) {
    std::vector<Operation> writes;
    writes.push_back(Operation::check(epoch_path, epoch->version));
    writes.push_back(Operation::put(fmt::format("{}/{}", model::kFeaturesNode, feature), {}));
    if (const auto node = STROM_CO_TRY(co_await store.get(marker_path))) {
      const auto marker = STROM_CO_TRY(model::ClusterMarker::parse_json(as_text(node->data)));
      writes.push_back(Operation::set(marker_path, to_buffer(marker.to_gated_json())));
    }
    if (STROM_CO_TRY(co_await store.commit(std::move(writes))).committed()) co_return Status();
  }
  co_return make_error(ErrorCode::kNotCoordinatorLeader, "another coordinator has become active; retry");
}

// Returns whether the feature is recorded already.
Task<Result<bool>> pass_feature_gate(Coordinator& coordinator, std::string_view feature) {
  STROM_CHECK(model::supported_features().contains(feature), "unknown feature {}", feature);
  STROM_CO_TRY(co_await coordinator.until_leads());
  if (STROM_CO_TRY(co_await read_used_features(coordinator.store())).contains(feature)) co_return true;
  const auto obstacles = STROM_CO_TRY(co_await gate_obstacles(coordinator, feature));
  if (!obstacles.empty()) {
    co_return make_error(ErrorCode::kUnsupportedVersion,
                         "the feature '{}' cannot be used until all servers support it: {}", feature,
                         fmt::join(obstacles, "; "));
  }
  co_return false;
}

}  // namespace

Task<Status> check_feature(Coordinator& coordinator, std::string_view feature) {
  STROM_CO_TRY(co_await pass_feature_gate(coordinator, feature));
  co_return Status();
}

Task<Status> require_feature(Coordinator& coordinator, std::string_view feature) {
  if (STROM_CO_TRY(co_await pass_feature_gate(coordinator, feature))) co_return Status();
  STROM_CO_TRY(co_await record_feature(coordinator, feature));
  log_info("coordinator", "enabled a feature, releases without it can no longer join feature={}", feature);
  co_return Status();
}

}  // namespace strom::coordinator
