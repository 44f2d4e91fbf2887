#include "server/stall/store_probe.h"

#include "server/backup/deferred_deletions.h"

namespace strom::server {

StoreProbe::StoreProbe(const Services& home, const std::string& directory, const StallTiming& timing,
                       async::TaskScope& scope)
    : files_(home.facts().deletions != nullptr ? home.facts().deletions->direct() : *home.facts().remote),
      path_(fmt::format("{}/.strom-probe-{:016x}", directory, home.runtime().random())),
      timing_(timing),
      scope_(scope) {}

void StoreProbe::set_wanted(bool wanted) {
  wanted_ = wanted;
  if (!wanted) finding_ = Finding(timing_);
  if (wanted && !running_) scope_.spawn(run());
}

async::Task<void> StoreProbe::run() {
  constexpr std::string_view kSilence = "remote storage does not respond";
  async::EventLoop& loop = scope_.loop();
  running_ = true;
  error_ = kSilence;
  while (wanted_ && !scope_.stopping()) {
    finding_.wait(loop.now());
    const Status written =
        co_await files_.write(loop, path_, Buffer(), scope_.deadline_after(timing_.tolerance()));
    error_ = written.ok() ? std::string(kSilence) : written.error().message;
    if (written.ok() && wanted_) finding_.succeed(loop.now());
    co_await async::sleep_for(loop, timing_.interval(), &scope_.stop_source());
  }
  // A leftover file is empty and does no harm.
  (void)co_await files_.remove(loop, path_, scope_.deadline_after(timing_.tolerance()));
  running_ = false;
}

}  // namespace strom::server
