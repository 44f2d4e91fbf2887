#include "server/stall/coordinator_monitor.h"

#include "base/contains.h"
#include "base/logging.h"
#include "metastore/cluster_store.h"
#include "metastore/follow.h"
#include "model/node_paths.h"
#include "server/core/store_activity.h"
#include "server/metadata/server_list.h"

namespace strom::server {

using async::Task;
using metastore::Operation;

namespace {

constexpr std::string_view kFailingMarker = "failing-";
constexpr std::string_view kPassedMarker = "passed-";
constexpr async::Duration kPauseAfterResigning = std::chrono::minutes(5);

}  // namespace

CoordinatorMonitor::CoordinatorMonitor(const Services& home, Home& place, const Options& options,
                                       Election& election, std::string id)
    : home_(home),
      place_(place),
      election_(election),
      id_(std::move(id)),
      timing_{metastore::stall_timeout(options)},
      scope_(home.loop()),
      store_(home, home.facts().remote->root(), timing_, scope_),
      servers_(home, options.get(option::kInternalListenerName), timing_) {}

void CoordinatorMonitor::start() {
  if (timing_.timeout.count() == 0) return;
  scope_.spawn(metastore::follow(place_.metastore, std::string(model::node_paths::kCoordinatorElection),
                                 scope_, [this] { return read_queue(); }));
  scope_.spawn(metastore::follow(place_.metastore, std::string(model::node_paths::kCoordinatorProbes), scope_,
                                 [this] { return read_markers(); }));
  scope_.spawn(run());
}

Task<void> CoordinatorMonitor::stop() {
  co_await scope_.stop();
  co_await servers_.stop();
}

Task<Status> CoordinatorMonitor::read_queue() {
  const Election::Queue queue = STROM_CO_TRY(co_await election_.look());
  has_standby_ = queue.names.size() > 1;
  co_return Status();
}

Task<Status> CoordinatorMonitor::read_markers() {
  markers_ =
      STROM_CO_TRY(co_await place_.metastore.children(std::string(model::node_paths::kCoordinatorProbes)));
  co_return Status();
}

Task<void> CoordinatorMonitor::run() {
  while (co_await async::sleep_for(scope_.loop(), timing_.interval(), &scope_.stop_source()) ==
         async::WaitResult::kTimeout) {
    const bool leads = place_.coordinator != nullptr && place_.coordinator->leads();
    const proto::PbProbe result = probe(leads);
    if (!place_.metastore.connected()) continue;
    std::string marker;
    if (leads && result.has_failing_ms()) marker = std::string(kFailingMarker) + id_;
    if (!leads && Millis(result.passing_ms()) >= timing_.timeout) marker = std::string(kPassedMarker) + id_;
    Status done = co_await publish(std::move(marker));
    if (done.ok() && leads && Millis(result.failing_ms()) >= timing_.timeout)
      done = co_await yield(result.detail());
    if (!done.ok()) log_debug("coordinator", "stall check failed, retrying reason={}", done.error().message);
  }
}

// The active coordinator probes the store from a failed or slow request until the next success. A standby
// probes only while the active one fails.
proto::PbProbe CoordinatorMonitor::probe(bool leads) {
  const auto is_request = [](const std::string& marker) { return marker.starts_with(kFailingMarker); };
  const bool may_succeed = !resigned_ || scope_.loop().now() >= *resigned_ + kPauseAfterResigning;
  const bool probes = leads ? has_standby_ : may_succeed && std::ranges::any_of(markers_, is_request);
  const bool doubts_store = home_.facts().store_activity->take_trouble() ||
                            (store_.is_wanted() && !store_.report().has_passing_ms());
  store_.set_wanted(probes && (!leads || doubts_store));
  const auto& registered = place_.servers->last();
  servers_.tick(probes && registered ? registered->tablet_servers : PeerProbe::Targets());

  proto::PbProbe store = store_.report();
  store.set_detail("it cannot write to remote storage: " + store.detail());
  const std::vector<proto::PbProbe> servers = servers_.report();
  if (servers.empty()) return store;
  proto::PbProbe most = majority_of(servers);
  most.set_detail("it cannot reach most tablet servers");
  return worse_of(store, most);
}

Task<Status> CoordinatorMonitor::publish(std::string marker) {
  const auto path = [](const std::string& name) {
    return async::join_path(model::node_paths::kCoordinatorProbes, name);
  };
  std::vector<Operation> writes;
  for (const std::string& old : markers_) {
    if (old.ends_with(id_) && old != marker) writes.push_back(Operation::remove(path(old)));
  }
  if (!marker.empty() && !contains(markers_, marker))
    writes.push_back(Operation::create_ephemeral(path(marker), {}));
  // A commit is refused only if the markers have changed, and the next round sees that.
  if (!writes.empty()) STROM_CO_TRY(co_await place_.metastore.commit(std::move(writes)));
  co_return Status();
}

// The standbys ahead of the successor lose their places, and queue again.
Task<Status> CoordinatorMonitor::yield(std::string reason) {
  const auto coordinator = place_.coordinator;
  const Election::Queue queue = STROM_CO_TRY(co_await election_.look());
  if (coordinator == nullptr || queue.own_place != 0U) co_return Status();
  std::vector<Operation> writes;
  for (const std::string& name : std::span(queue.names).subspan(1)) {
    const std::string path = async::join_path(model::node_paths::kCoordinatorElection, name);
    const auto vouches = [&name](const std::string& marker) {
      return marker.starts_with(kPassedMarker) && name.contains(marker.substr(kPassedMarker.size()));
    };
    if (std::ranges::none_of(markers_, vouches)) {
      writes.push_back(Operation::remove(path));
      continue;
    }
    writes.push_back(Operation::check(path, metastore::kAnyVersion));
    const auto outcome = STROM_CO_TRY(co_await place_.metastore.commit(std::move(writes)));
    if (!outcome.committed()) break;
    resigned_ = scope_.loop().now();
    coordinator->resign("a standby is healthy, and " + reason);
    break;
  }
  co_return Status();
}

}  // namespace strom::server
