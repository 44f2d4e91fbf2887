#include "coordinator/crash_probe.h"

#include <array>

#include "async/refusal.h"

namespace strom::coordinator {

using async::Task;
using namespace std::chrono_literals;

namespace {

constexpr int kRefusalsForVerdict = 3;
constexpr async::Duration kProbeInterval = 100ms;
constexpr async::Duration kSlowProbeInterval = 500ms;
constexpr async::Duration kProbeConnectTimeout = 2s;
// A connection is then replaced: it would not show that its host has rebooted.
constexpr async::Duration kProbeLifetime = 5s;
// A proxy in front of a dead process accepts connections, and closes them at once.
constexpr async::Duration kProofOfLife = 500ms;

constexpr async::Duration kFirstVerdictPatience = 2s;
constexpr async::Duration kLongestVerdictPatience = 30min;
constexpr async::Duration kForgetWrongVerdicts = 1h;

}  // namespace

Task<CrashProbe::Outcome> CrashProbe::connect_and_hold(async::Duration hold) {
  auto connection =
      co_await network_.connect(loop_, address_, async::Deadline::after(loop_, kProbeConnectTimeout, &stop_));
  if (!connection.ok())
    co_return async::is_connection_refused(connection.error()) ? Outcome::kRefused : Outcome::kUnreachable;
  const async::Deadline deadline = async::Deadline::after(loop_, hold, &stop_);
  std::array<uint8_t, 1> ignored{};
  (void)co_await (*connection)->read(ignored, deadline);
  (*connection)->close();
  co_return deadline.passed(loop_) ? Outcome::kHeld : Outcome::kClosed;
}

Task<bool> CrashProbe::until_refused(async::Duration patience) {
  int64_t refusals = 0;
  int64_t short_probes = 0;  // in a row
  async::Instant refused_since;
  while (!stop_.stop_requested()) {
    const async::Instant began = loop_.now();
    const Outcome outcome = co_await connect_and_hold(kProbeLifetime);
    refusals = outcome == Outcome::kRefused ? refusals + 1 : 0;
    if (refusals == 1) refused_since = began;
    if (refusals >= kRefusalsForVerdict && loop_.now() - refused_since >= patience) break;
    short_probes = loop_.now() - began < kSlowProbeInterval ? short_probes + 1 : 0;
    const bool settled =
        short_probes > kRefusalsForVerdict && (refusals == 0 || refusals >= kRefusalsForVerdict);
    co_await async::sleep_until(loop_, {began + (settled ? kSlowProbeInterval : kProbeInterval), &stop_});
  }
  co_return !stop_.stop_requested();
}

Task<bool> CrashProbe::until_accepted() {
  while (!stop_.stop_requested()) {
    if (co_await connect_and_hold(kProofOfLife) == Outcome::kHeld) break;
    co_await async::sleep_for(loop_, kSlowProbeInterval, &stop_);
  }
  co_return !stop_.stop_requested();
}

void VerdictBackoff::note_wrong_verdict(async::Instant now) {
  patience_ = std::clamp(2 * patience(now), kFirstVerdictPatience, kLongestVerdictPatience);
  last_wrong_ = now;
}

async::Duration VerdictBackoff::patience(async::Instant now) const {
  return now - last_wrong_ > kForgetWrongVerdicts ? async::Duration(0) : patience_;
}

}  // namespace strom::coordinator
