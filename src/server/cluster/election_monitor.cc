#include "server/cluster/election_monitor.h"

#include <algorithm>

#include "base/logging.h"
#include "model/node_paths.h"

namespace strom::server {

using async::Task;
using metastore::Operation;
namespace node_paths = model::node_paths;

namespace {

constexpr async::Duration kMonitorRetry = std::chrono::milliseconds(500);

std::string election_node(std::string_view name) {
  return fmt::format("{}/{}", node_paths::kCoordinatorElection, name);
}

}  // namespace

void ElectionMonitor::recheck() {
  if (round_ != nullptr) round_->request_stop();
}

Task<void> ElectionMonitor::run() {
  async::StopCallback with_scope;
  with_scope.arm(
      &scope_.stop_source(), [](void* self) { static_cast<ElectionMonitor*>(self)->recheck(); }, this);
  while (!scope_.stopping()) {
    async::StopSource round;
    round_ = &round;
    const auto watch = store_.watch(std::string(node_paths::kCoordinatorElection), [this] { recheck(); });
    const Status monitored = co_await monitor(round);
    if (!monitored.ok())
      log_debug("coordinator", "election monitor failed, retrying reason={}", monitored.error().message);
    co_await async::sleep_until(scope_.loop(), monitored.ok() ? async::Deadline::until_stopped(round)
                                                              : scope_.deadline_after(kMonitorRetry));
    round_ = nullptr;
  }
}

Task<Status> ElectionMonitor::monitor(async::StopSource& round) {
  const Election::Queue queue = STROM_CO_TRY(co_await election_.look());
  if (!queue.own_place) {
    if (!round.stop_requested()) config_.not_queued();
    co_return Status();
  }
  if (!predecessors_)
    predecessors_.emplace(queue.names.begin(),
                          queue.names.begin() + static_cast<ptrdiff_t>(*queue.own_place));
  const auto is_queued = [&queue](const std::string& id) {
    return std::ranges::any_of(queue.names, [&id](const std::string& name) { return name.contains(id); });
  };
  if (!evicted_.empty() && is_queued(evicted_))
    backoffs_[std::exchange(evicted_, {})].note_wrong_verdict(scope_.loop().now());
  std::erase_if(backoffs_, [this](const auto& entry) {
    return entry.second.patience(scope_.loop().now()).count() == 0;
  });
  if (*queue.own_place == 0 || !config_.evicts) co_return Status();

  const auto first = STROM_CO_TRY(co_await read_candidate(queue.names.front()));
  const model::Endpoint* endpoint =
      first ? model::find_endpoint(first->address.endpoints, config_.listener) : nullptr;
  if (endpoint == nullptr) co_return Status();
  // A process that restarts quickly accepts the probes for its predecessor. It alone can tell.
  const bool replaced =
      first->address.endpoints == config_.own.endpoints && predecessors_->contains(queue.names.front());
  if (!replaced) {
    coordinator::CrashProbe probe(network_, scope_.loop(), {endpoint->host, endpoint->port}, round);
    if (!co_await probe.until_refused(backoffs_[first->address.id].patience(scope_.loop().now())))
      co_return Status();
  }
  log_warn("coordinator", "evicting crashed coordinator id={} listeners={} reason={}", first->address.id,
           to_string(first->address.endpoints),
           replaced ? "this process has its address" : "it refuses connections");
  co_return co_await evict(*first, election_node(queue.names[*queue.own_place]));
}

// Nothing if it has left, or is a coordinator of Fluss, which would not notice a wrong eviction.
Task<Result<std::optional<ElectionMonitor::Candidate>>> ElectionMonitor::read_candidate(std::string name) {
  const auto node = STROM_CO_TRY(co_await store_.get(election_node(name)));
  if (!node || node->data.empty() || !name.contains(as_text(node->data))) co_return std::nullopt;
  const auto entry = STROM_CO_TRY(co_await store_.get(node_paths::coordinator_id(as_text(node->data))));
  if (!entry) co_return std::nullopt;
  co_return Candidate{election_node(name),
                      STROM_CO_TRY(model::CoordinatorAddress::parse_json(as_text(entry->data)))};
}

Task<Status> ElectionMonitor::evict(Candidate first, std::string own_node) {
  // With this coordinator still in the queue, there is a successor.
  std::vector<Operation> writes{Operation::check(std::move(own_node), metastore::kAnyVersion),
                                Operation::remove(first.node),
                                Operation::remove_tree(node_paths::coordinator_id(first.address.id))};
  // Every active node has version 0, but each comes with a new epoch.
  const std::string epoch_path(node_paths::kCoordinatorEpoch);
  const std::string active_path(node_paths::kActiveCoordinator);
  const auto epoch = STROM_CO_TRY(co_await store_.get(epoch_path));
  const auto active = STROM_CO_TRY(co_await store_.get(active_path));
  if (epoch) writes.push_back(Operation::check(epoch_path, epoch->version));
  if (active && as_text(active->data) == first.address.to_json())
    writes.push_back(Operation::remove(active_path));
  const auto outcome = STROM_CO_TRY(co_await store_.commit(std::move(writes)));
  if (outcome.committed()) {
    evicted_ = first.address.id;
  } else {
    recheck();
  }
  co_return Status();
}

}  // namespace strom::server
