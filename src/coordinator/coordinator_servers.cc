// The part of the Coordinator that follows the tablet servers' registrations in the metadata store.
#include <algorithm>

#include "base/logging.h"
#include "coordinator/coordinator.h"
#include "coordinator/read_nodes.h"
#include "coordinator/registrations.h"
#include "model/node_paths.h"

namespace strom::coordinator {

using async::Task;
using namespace std::chrono_literals;

namespace {

constexpr async::Duration kLookAgainAfter = 500ms;  // after a failed reading
constexpr async::Duration kAwaitLeadersFor = 3s;
constexpr async::Duration kAwaitServerChangesFor = 1s;

}  // namespace

Task<void> Coordinator::watch_servers() {
  while (!scope_.stopping()) {
    if (!servers_changed_) {
      co_await servers_changed_signal_.wait(scope_.until_stopped());
      continue;
    }
    const Status noted = co_await take_note_of_servers();
    if (noted.ok() || !leads_) continue;
    log_error("coordinator", "failed to update the live tablet servers, retrying reason={}",
              noted.error().message);
    servers_changed_ = true;
    co_await async::sleep_for(loop_, kLookAgainAfter, &scope_.stop_source());
  }
  watch_.reset();
}

// Does not wait until all have heard. When two servers die, the store ends their sessions one after the
// other, and the second, which is silent already, would hold up the news that it is gone.
Task<Status> Coordinator::take_note_of_servers() {
  reading_servers_ = true;
  auto news = co_await news_of_servers();
  reading_servers_ = false;
  auto queued = news.ok() ? enqueue(*std::move(news)) : news.error();
  servers_read_.notify_all();
  co_return co_await outcome_of(STROM_CO_TRY(std::move(queued)));
}

// Clients learn of servers from the store, so they can know of one before the state does.
Task<void> Coordinator::await_server_changes() {
  // etcd can show a change to a reader before it calls the watch.
  if (leads_ && store_.connected() && store_.status().kind == metastore::StoreKind::kEtcd) {
    const auto ids = co_await numbered_children(store_, std::string(model::node_paths::kTabletServerIds));
    const auto is_known = [this](int64_t id) {
      return state_.servers.contains(ServerId(static_cast<int32_t>(id)));
    };
    if (ids.ok() && (ids->size() != state_.servers.size() || !std::ranges::all_of(*ids, is_known))) {
      servers_changed_ = true;
      servers_changed_signal_.notify_all();
    }
  }
  const async::Deadline deadline = scope_.deadline_after(kAwaitServerChangesFor);
  while ((servers_changed_ || reading_servers_) && !deadline.passed(loop_) && !deadline.stopped())
    co_await servers_read_.wait(deadline);
}

Task<Result<Coordinator::Servers>> Coordinator::registered_servers() {
  servers_changed_ = false;
  watch_ = watch_registrations(store_, [this] {
    servers_changed_ = true;
    servers_changed_signal_.notify_all();
  });
  co_return STROM_CO_TRY(co_await read_registrations(store_)).admitted;
}

// When a whole cluster starts, its servers register one after the other. Those that led buckets get a moment
// to do so, lest the first one gets them all.
Task<Status> Coordinator::await_leaders() {
  std::set<ServerId> leaders;
  state_.each_bucket([&](const BucketPlace& place, const TableBucket&) {
    if (place.bucket->leadership.leader != model::kNoServer) leaders.insert(place.bucket->leadership.leader);
  });
  const async::Deadline deadline = scope_.deadline_after(kAwaitLeadersFor);
  while (!deadline.passed(loop_) && !deadline.stopped()) {
    const Servers found = STROM_CO_TRY(co_await registered_servers());
    if (std::ranges::all_of(leaders, [&found](ServerId leader) { return found.contains(leader); })) break;
    if (!servers_changed_) co_await servers_changed_signal_.wait(deadline);
  }
  co_return Status();
}

Task<Result<ServersChanged>> Coordinator::news_of_servers() {
  const Servers found = STROM_CO_TRY(co_await registered_servers());
  ServersChanged event;
  for (const auto& [id, registration] : state_.servers) {
    if (found.contains(id)) continue;
    log_warn("coordinator", "tablet server left: it shut down or its session expired server={}", id);
    event.left.push_back(id);
  }
  for (const auto& [id, registration] : found) {
    auto before = state_.servers.find(id);
    if (before != state_.servers.end() && before->second == registration) continue;
    log_info("coordinator", "tablet server registered server={} listeners={}", id,
             to_string(registration.endpoints));
    event.joined.emplace(id, registration);
  }
  co_return event;
}

}  // namespace strom::coordinator
