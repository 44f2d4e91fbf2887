#include "tests/sim/sim_cluster.h"

#include "model/node_paths.h"
#include "model/node_table.h"

namespace strom::sim {

namespace node_paths = model::node_paths;

SimCluster::SimCluster(async::SimWorld& world, int32_t tablet_servers, ServerSettings settings)
    : world_(world), metadata_(world) {
  const size_t shards = std::exchange(settings.shards, 1);
  settings.roles = {.coordinator = true, .tablet_server = false};
  settings.machine = "coordinator";
  coordinator_ = std::make_unique<SimServer>(world, settings, &metadata_);
  settings.machine = "standby";
  standby_ = std::make_unique<SimServer>(world, settings, &metadata_);
  settings.roles = {.coordinator = false, .tablet_server = true};
  settings.shards = shards;
  for (settings.id = 0; settings.id < tablet_servers; ++settings.id) {
    settings.machine = fmt::format("server-{}", settings.id);
    tablet_servers_.push_back(std::make_unique<SimServer>(world, settings, &metadata_));
  }
}

SimCluster::~SimCluster() {
  for (std::vector<std::string> pending{""}; !pending.empty();) {
    const std::string path = std::move(pending.back());
    pending.pop_back();
    STROM_CHECK(path.empty() || model::is_listed_node(path), "{} has no row in model/node_table.cc", path);
    for (const std::string& name : metadata_.tree().find(path.empty() ? "/" : path)->children)
      pending.push_back(fmt::format("{}/{}", path, name));
  }
}

Status SimCluster::start() {
  STROM_TRY(coordinator_->start());
  for (auto& server : tablet_servers_) STROM_TRY(server->start());
  const auto& known = coordinator_->server().coordinator().state().servers;
  if (world_.run_until([&] { return known.size() == tablet_servers_.size(); }, std::chrono::minutes(1)))
    return {};
  return make_error(ErrorCode::kRequestTimeOut, "the coordinator knows {} of {} servers", known.size(),
                    tablet_servers_.size());
}

Status SimCluster::stop() {
  std::vector<SimServer*> servers;
  for (auto& server : tablet_servers_) servers.push_back(server.get());
  servers.insert(servers.end(), {standby_.get(), coordinator_.get()});
  Status first_error;
  for (SimServer* server : servers) {
    const Status stopped = server->running() ? server->stop() : Status();
    if (first_error.ok()) first_error = stopped;
  }
  return first_error;
}

template <class T>
std::optional<T> SimCluster::read(std::string_view path) {
  const metastore::Tree::Entry* entry = metadata_.tree().find(std::string(path));
  if (entry == nullptr || entry->node.data.empty()) return std::nullopt;
  return T::parse_json(as_text(entry->node.data)).value();
}

std::optional<model::LeaderAndIsr> SimCluster::leadership(const model::TableBucket& bucket) {
  return read<model::LeaderAndIsr>(node_paths::leader_and_isr(bucket));
}

bool SimCluster::is_known(int32_t id) {
  if (!tablet_server(id).running()) return false;
  const auto known = read<model::KnownServers>(node_paths::kKnownServers);
  if (!known) return false;
  const auto found = known->incarnations.find(model::ServerId(id));
  const model::ServerLife& life = tablet_server(id).server().services().facts().life;
  return found != known->incarnations.end() && found->second == life.incarnation;
}

std::string SimCluster::leading_coordinator() {
  const auto active = read<model::CoordinatorAddress>(node_paths::kActiveCoordinator);
  return active ? active->endpoints.at(0).host : "";
}

std::string SimCluster::any_tablet_server() {
  const metastore::Tree::Entry* entry = metadata_.tree().find(std::string(node_paths::kTabletServerIds));
  if (entry == nullptr || entry->children.empty()) return "";
  const auto steps = static_cast<ptrdiff_t>(world_.random(0, entry->children.size() - 1));
  return fmt::format("server-{}", *std::next(entry->children.begin(), steps));
}

std::string SimCluster::leader_of(const model::TableBucket& bucket) {
  const auto state = leadership(bucket);
  return state && state->leader != model::kNoServer ? fmt::format("server-{}", state->leader) : "";
}

}  // namespace strom::sim
