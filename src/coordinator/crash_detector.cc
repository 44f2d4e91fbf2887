#include "coordinator/crash_detector.h"

#include <utility>

#include "base/logging.h"

namespace strom::coordinator {

using async::Task;

namespace {

// After a crash the request fails at once, so this delays no failover.
constexpr async::Duration kLivenessTimeout = std::chrono::seconds(2);
// Servers close idle connections.
constexpr async::Duration kKeepAliveInterval = std::chrono::seconds(30);

}  // namespace

Task<void> CrashDetector::run() {
  while (!scope_.stopping()) {
    update_watches();
    co_await coordinator_.changed().wait(scope_.until_stopped());
  }
  for (const auto& [server, watch] : watches_) watch->stop.request_stop();
}

void CrashDetector::update_watches() {
  const State& state = coordinator_.state();
  std::erase_if(watches_, [&state](const auto& entry) {
    if (state.servers.contains(entry.first)) return false;
    entry.second->stop.request_stop();
    return true;
  });
  for (const auto& [server, registration] : state.servers) {
    const bool crashed = state.crashed.contains(server);
    std::shared_ptr<Watch>& watch = watches_[server];
    if (watch != nullptr && watch->registration == registration && watch->crashed == crashed) continue;
    VerdictBackoff backoff;
    if (watch != nullptr) {
      watch->stop.request_stop();
      if (watch->registration.life == registration.life) {
        backoff = watch->backoff;
        if (watch->crashed && !crashed) backoff.note_wrong_verdict(scope_.loop().now());
      }
    }
    watch = std::make_shared<Watch>();
    watch->server = server;
    watch->registration = registration;
    watch->crashed = crashed;
    watch->backoff = backoff;
    // Only Strom's leaders clear the eligible replicas that a verdict leaves.
    const model::Endpoint* endpoint = model::find_endpoint(registration.endpoints, listener_);
    if (endpoint == nullptr || registration.life.incarnation == model::kNoIncarnation) continue;
    scope_.spawn(probe(watch, {endpoint->host, endpoint->port}));
    if (!crashed) scope_.spawn(keep_connected(watch));
  }
}

Task<bool> CrashDetector::responds(std::shared_ptr<Watch> watch) {
  const auto answer = co_await control_.report_replicas(
      {watch->server, watch->registration.life.incarnation}, {},
      async::Deadline::after(scope_.loop(), kLivenessTimeout, &watch->stop));
  co_return answer.ok();
}

Task<void> CrashDetector::keep_connected(std::shared_ptr<Watch> watch) {
  while (co_await async::sleep_for(scope_.loop(), kKeepAliveInterval, &watch->stop) ==
         async::WaitResult::kTimeout)
    (void)co_await responds(watch);
}

Task<void> CrashDetector::probe(std::shared_ptr<Watch> watch, async::Address address) {
  CrashProbe prober(network_, scope_.loop(), address, watch->stop);
  bool warned = false;
  while (coordinator_.leads()) {
    if (watch->crashed) {
      if (!co_await prober.until_accepted()) break;
      log_info("coordinator", "tablet server accepts connections again server={} address={}", watch->server,
               address.to_string());
    } else {
      if (!co_await prober.until_refused(watch->backoff.patience(scope_.loop().now()))) break;
      if (co_await responds(watch)) {
        if (!std::exchange(warned, true)) {
          log_warn("coordinator",
                   "tablet server refuses new connections but still responds server={} address={}",
                   watch->server, address.to_string());
        }
        continue;
      }
      if (watch->stop.stop_requested()) break;
      log_warn("coordinator", "tablet server refuses connections, failing over server={} address={}",
               watch->server, address.to_string());
    }
    // If it takes effect, this watch is replaced; otherwise it is repeated.
    (void)co_await coordinator_.submit(
        CrashVerdict{watch->server, watch->registration.life.incarnation, !watch->crashed});
  }
}

}  // namespace strom::coordinator
