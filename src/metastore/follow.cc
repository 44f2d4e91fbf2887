#include "metastore/follow.h"

#include "base/logging.h"

namespace strom::metastore {

namespace {

constexpr async::Duration kTakeAgainAfter = std::chrono::seconds(1);

}  // namespace

async::Task<void> follow(Metastore& store, std::string path, async::TaskScope& scope,
                         std::function<async::Task<Status>()> take) {
  async::WaitList changes(scope.loop());
  while (!scope.stopping()) {
    bool changed = false;
    const auto watch = store.watch(path, [&changes, &changed] {
      changed = true;
      changes.notify_all();
    });
    const Status taken = co_await take();
    if (!taken.ok()) {
      log_warn("metastore", "metadata watch failed, retrying path={} reason={}", path, taken.error().message);
      co_await async::sleep_for(scope.loop(), kTakeAgainAfter, &scope.stop_source());
      continue;
    }
    while (!changed && !scope.stopping()) co_await changes.wait(scope.until_stopped());
  }
}

}  // namespace strom::metastore
