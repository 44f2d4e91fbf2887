// StallDetector: polls every tablet server for its findings, and submits the StallJudge's verdicts.
// See docs/decisions/0085-stalled-servers.md. Lives on: the coordinator's loop. Upstream has no counterpart.
#pragma once

#include "coordinator/coordinator.h"
#include "coordinator/stall/judge.h"

namespace strom::coordinator {

class StallDetector {
 public:
  // `coordinator` and `control` outlive it. `timeout` is strom.stall.timeout; zero disables the detector.
  StallDetector(async::EventLoop& loop, Coordinator& coordinator, ControlClient& control,
                async::Duration timeout, const MetricScope& metrics);

  // Call it before Coordinator::start(), or a stalled leader could shrink its ISR in between.
  void start();
  // Call it after Coordinator::stop(), which answers the verdicts that are still queued.
  async::Task<void> stop();

 private:
  async::Task<void> run();
  void poll_servers();
  async::Task<void> poll(Receiver to);
  async::Task<void> submit(Stalls stalls);
  void report(const Stalls& before, const Stalls& after) const;

  Coordinator& coordinator_;
  ControlClient& control_;
  const async::Duration timeout_;
  StallJudge judge_;
  bool submitting_ = false;
  Gauge stalled_;
  Counter verdicts_;
  async::TaskScope scope_;
};

}  // namespace strom::coordinator
