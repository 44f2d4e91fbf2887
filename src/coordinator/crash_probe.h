// CrashProbe: tells a crashed process from a silent one, by whether its host refuses connections to its port.
// It holds a plain TCP connection and sends nothing, so it needs neither TLS nor a login.
// docs/decisions/0034-fast-failover.md. Lives on: one loop. Upstream has no counterpart.
#pragma once

#include "async/net.h"
#include "async/wait_list.h"

namespace strom::coordinator {

class CrashProbe {
 public:
  // `network` and `stop` outlive it.
  CrashProbe(async::Network& network, async::EventLoop& loop, async::Address address, async::StopSource& stop)
      : network_(network), loop_(loop), address_(std::move(address)), stop_(stop) {}

  // Returns when three connects in a row were refused, over at least `patience`. False: stopped.
  async::Task<bool> until_refused(async::Duration patience);
  // Returns when a connection stays open. False: stopped.
  async::Task<bool> until_accepted();

 private:
  enum class Outcome { kRefused, kUnreachable, kClosed, kHeld };
  async::Task<Outcome> connect_and_hold(async::Duration hold);

  async::Network& network_;
  async::EventLoop& loop_;
  const async::Address address_;
  async::StopSource& stop_;
};

// How long a process must refuse connections, after verdicts on it that proved wrong. Pure.
class VerdictBackoff {
 public:
  void note_wrong_verdict(async::Instant now);
  // 0 at first, then from 2 s, doubling up to 30 min. An hour without a wrong verdict resets it.
  async::Duration patience(async::Instant now) const;

 private:
  async::Duration patience_{0};
  async::Instant last_wrong_;
};

}  // namespace strom::coordinator
