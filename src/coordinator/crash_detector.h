// CrashDetector: probes every registered tablet server, and submits a CrashVerdict when one starts or stops
// refusing connections. docs/decisions/0034-fast-failover.md. Lives on: the coordinator's loop. Upstream has
// no counterpart: it waits for the ZooKeeper session.
#pragma once

#include "coordinator/coordinator.h"
#include "coordinator/crash_probe.h"

namespace strom::coordinator {

class CrashDetector {
 public:
  // `network`, `coordinator` and `control` outlive it. `listener`: internal.listener.name.
  CrashDetector(async::Network& network, async::EventLoop& loop, Coordinator& coordinator,
                ControlClient& control, std::string listener)
      : network_(network),
        coordinator_(coordinator),
        control_(control),
        listener_(std::move(listener)),
        scope_(loop) {}

  // May precede Coordinator::start(), which waits for servers that may have crashed.
  void start() { scope_.spawn(run()); }
  // A verdict that was submitted holds it up until the coordinator has answered or stopped.
  async::Task<void> stop() { return scope_.stop(); }

 private:
  // Waits for the opposite of what the coordinator believes of one server. Replaced when that changes.
  struct Watch {
    ServerId server;
    model::TabletServerRegistration registration;
    bool crashed = false;
    VerdictBackoff backoff;
    async::StopSource stop;
  };

  async::Task<void> run();
  void update_watches();
  async::Task<void> probe(std::shared_ptr<Watch> watch, async::Address address);
  // Whether the server responds on the control connection, which may predate its refusals.
  async::Task<bool> responds(std::shared_ptr<Watch> watch);
  async::Task<void> keep_connected(std::shared_ptr<Watch> watch);

  async::Network& network_;
  Coordinator& coordinator_;
  ControlClient& control_;
  const std::string listener_;
  std::map<ServerId, std::shared_ptr<Watch>> watches_;
  async::TaskScope scope_;
};

}  // namespace strom::coordinator
