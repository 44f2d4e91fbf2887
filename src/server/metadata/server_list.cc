#include "server/metadata/server_list.h"

namespace strom::server {

using async::Task;

namespace {

// A store that hangs counts as connected for most of a session timeout.
constexpr async::Duration kServerListPatience = std::chrono::milliseconds(500);

}  // namespace

Task<Status> ServerList::refresh() {
  last_ = STROM_CO_TRY(co_await read_servers(store_));
  co_return Status();
}

Task<void> ServerList::refresh_for(std::shared_ptr<Attempt> attempt) {
  (void)co_await refresh();  // the last list stands in
  attempt->done = true;
  attempt->ended.notify_all();
}

Task<Result<RegisteredServers>> ServerList::read() {
  if (!last_) {
    STROM_CO_TRY(co_await refresh());
  } else if (store_.connected()) {
    const auto attempt = std::make_shared<Attempt>(scope_.loop());
    if (scope_.spawn(refresh_for(attempt)) && !attempt->done)
      co_await attempt->ended.wait(scope_.deadline_after(kServerListPatience));
  }
  co_return last_.value();
}

}  // namespace strom::server
