#include "coordinator/stall/detector.h"

#include <algorithm>

#include "base/logging.h"

namespace strom::coordinator {

using async::Task;

namespace {

// Polls overlap, so a server that answers each of them this late still makes progress.
constexpr async::Duration kStallPollTimeout = std::chrono::seconds(10);
// The judge runs this long after the polls, when most answers are new.
constexpr async::Duration kJudgeDelay = std::chrono::milliseconds(200);

}  // namespace

StallDetector::StallDetector(async::EventLoop& loop, Coordinator& coordinator, ControlClient& control,
                             async::Duration timeout, const MetricScope& metrics)
    : coordinator_(coordinator),
      control_(control),
      timeout_(timeout),
      judge_(timeout),
      stalled_(metrics.gauge("stalledTabletServerCount", "Number of tablet servers under a stall verdict.")),
      verdicts_(
          metrics.counter("stallVerdictsTotal", "Number of times that a tablet server was found stalled.")),
      scope_(loop) {}

void StallDetector::start() {
  if (timeout_ == async::Duration(0)) return;
  coordinator_.defer_shrinks_if([this](ServerId leader) {
    return !coordinator_.state().crashed.contains(leader) && judge_.defers_shrinks(leader);
  });
  scope_.spawn(run());
}

Task<void> StallDetector::stop() {
  co_await scope_.stop();
  coordinator_.defer_shrinks_if(nullptr);
  stalled_.set(0);
}

Task<void> StallDetector::run() {
  while (!scope_.stopping() && coordinator_.state().servers.empty())
    co_await coordinator_.changed().wait(scope_.until_stopped());
  while (!scope_.stopping() && coordinator_.leads()) {
    poll_servers();
    co_await async::sleep_for(scope_.loop(), kJudgeDelay, &scope_.stop_source());
    // The polls go on while the event queue is busy.
    if (!submitting_) scope_.spawn(submit(judge_.judge(scope_.loop().now())));
    co_await async::sleep_for(scope_.loop(), kStallPollInterval - kJudgeDelay, &scope_.stop_source());
  }
}

void StallDetector::poll_servers() {
  const State& state = coordinator_.state();
  std::map<ServerId, model::Incarnation> servers;
  for (const auto& [server, registration] : state.servers) {
    if (!state.crashed.contains(server)) servers.emplace(server, registration.life.incarnation);
  }
  judge_.track(servers, scope_.loop().now());
  for (const auto& [server, incarnation] : servers) {
    if (incarnation != model::kNoIncarnation) scope_.spawn(poll({server, incarnation}));
  }
}

Task<void> StallDetector::poll(Receiver to) {
  auto answer = co_await control_.poll_findings(to, coordinator_.state().epoch, judge_.poll_for(to.server),
                                                scope_.deadline_after(kStallPollTimeout));
  if (answer.ok()) judge_.hear(to.server, to.incarnation, *std::move(answer), scope_.loop().now());
}

Task<void> StallDetector::submit(Stalls stalls) {
  const Stalls before = coordinator_.state().stalls;
  // An unchanged verdict is repeated, because a successor may have joined an ISR since.
  const bool may_move =
      std::ranges::any_of(stalls, [](const auto& entry) { return !entry.second.recovering; });
  if (stalls != before || may_move) {
    submitting_ = true;
    (void)co_await coordinator_.submit(StallVerdicts{std::move(stalls)});  // The next round retries.
    submitting_ = false;
  }
  report(before, coordinator_.state().stalls);
}

void StallDetector::report(const Stalls& before, const Stalls& after) const {
  stalled_.set(static_cast<double>(after.size()));
  for (const auto& [server, stall] : after) {
    const auto known = before.find(server);
    if (known == before.end()) verdicts_.add();
    for (const auto& [cause, reason] : stall.reasons) {
      if (known != before.end() && known->second.reasons.contains(cause)) continue;
      log_warn("coordinator", "tablet server is stalled, failing over server={} cause={} reason={}", server,
               stall_cause_name(cause), reason);
    }
  }
  for (const auto& [server, stall] : before) {
    if (!after.contains(server)) log_info("coordinator", "stall verdict ended server={}", server);
  }
}

}  // namespace strom::coordinator
