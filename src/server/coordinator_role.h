// CoordinatorRole: what makes a process a coordinator. It stands for election; while it leads, it has the
// decisions, their ways to the tablet servers, and the work in the remote directory; when it does not lead
// any more, it stands again. Lives on: the home shard. Upstream counterpart: coordinator/CoordinatorServer.
#pragma once

#include <memory>
#include <optional>

#include "base/metrics.h"
#include "base/options.h"
#include "server/cluster/election_monitor.h"
#include "server/core/context.h"
#include "server/core/metrics.h"

namespace strom::server {

class CoordinatorMonitor;

class CoordinatorRole {
 public:
  // All outlive it. `own`: the way to this process, if it is a tablet server, too, else null. `place` has the
  // coordinator while there is one.
  CoordinatorRole(const Services& home, Home& place, const Options& options, MetricRegistry& metrics,
                  rpc::Channel* own);

  // Returns when this coordinator leads, and has told the servers that are registered what they lead; or when
  // it stands by, since another leads. An Error is that of the first attempt; later ones are repeated.
  async::Task<Status> start();
  // To be called when the session with the metadata store has ended, and with it leadership.
  void session_expired();
  async::Task<void> stop();

 private:
  struct Term;

  async::Task<void> stand();
  async::Task<Status> take_part();
  async::Task<Status> withdraw();
  async::Task<Status> lead();
  void settle(Status outcome);
  async::Task<void> keep_metrics();

  const Services& home_;
  Home& place_;
  const Options& options_;
  MetricRegistry& registry_;
  rpc::Channel* const own_;
  const model::CoordinatorAddress address_;
  const MetricScope metric_scope_;
  CoordinatorMetrics metrics_;
  Election election_;
  ElectionMonitor monitor_;
  std::shared_ptr<CoordinatorMonitor> own_stalls_;  // null on a standalone server
  uint64_t lost_sessions_ = 0;
  std::optional<Status> first_outcome_;  // of start()
  async::WaitList settled_;
  async::TaskScope scope_;
};

}  // namespace strom::server
