#include "server/cluster/membership.h"

#include "base/logging.h"
#include "model/features.h"
#include "model/node_paths.h"

namespace strom::server {

using async::Task;
using metastore::Operation;

namespace {

constexpr async::Duration kTryAgainAfter = std::chrono::seconds(1);

}  // namespace

Membership::Membership(async::Runtime& runtime, metastore::Metastore& store, model::ServerId server,
                       model::TabletServerRegistration registration, Patience patience)
    : runtime_(runtime),
      store_(store),
      path_(model::node_paths::tablet_server(server)),
      registration_(std::move(registration)),
      patience_(patience),
      changed_(runtime.loop(0)),
      scope_(runtime.loop(0)) {}

Task<Status> Membership::enter() {
  STROM_CO_TRY(co_await take_place());
  scope_.spawn(stay());
  co_return Status();
}

void Membership::renew() {
  lost_ = true;
  changed_.notify_all();
}

Task<void> Membership::stay() {
  while (!scope_.stopping()) {
    if (!lost_) {
      co_await changed_.wait(scope_.until_stopped());
      continue;
    }
    lost_ = false;
    const Status taken = co_await take_place();
    if (taken.ok() || scope_.stopping()) continue;
    log_warn("server", "failed to re-register, retrying reason={}", taken.error().message);
    lost_ = true;
    co_await async::sleep_for(scope_.loop(), kTryAgainAfter, &scope_.stop_source());
  }
}

Task<Status> Membership::take_place() {
  const async::Deadline deadline = scope_.deadline_after(patience_);
  while (true) {
    bool changed = false;
    const auto watch = store_.watch(path_, [this, &changed] {
      changed = true;
      changed_.notify_all();
    });
    const auto found = STROM_CO_TRY(co_await store_.get(path_));
    if (!found || is_of_this_directory(*found)) {
      registration_.registered = model::Timestamp(runtime_.clock().wall_ms());
      const std::string document = model::with_supported_features(registration_.to_json());
      std::vector<Operation> writes;
      if (found) writes.push_back(Operation::remove(path_, found->version));
      writes.push_back(Operation::create_ephemeral(path_, Buffer(document.begin(), document.end())));
      auto outcome = STROM_CO_TRY(co_await store_.commit(std::move(writes)));
      if (outcome.committed()) co_return Status();
      continue;
    }
    log_warn("server", "server ID is already registered, waiting for that session to expire path={} entry={}",
             path_, as_text(found->data));
    auto waited = async::WaitResult::kReady;
    while (!changed && waited == async::WaitResult::kReady) waited = co_await changed_.wait(deadline);
    if (changed) continue;
    // A watch is also silent if its connection has died.
    if (!scope_.stopping() && !STROM_CO_TRY(co_await store_.get(path_))) continue;
    co_return make_error(ErrorCode::kInvalidConfig,
                         "another tablet server is registered at {}: {}. Give each its own tablet-server.id",
                         path_, as_text(found->data));
  }
}

// What uses a data directory has it alone: the process that made this entry is gone, or is this one.
bool Membership::is_of_this_directory(const metastore::Node& entry) const {
  const auto other = model::TabletServerRegistration::parse_json(as_text(entry.data));
  return other.ok() && other->life.intact_since != model::kNoIncarnation &&
         other->life.intact_since == registration_.life.intact_since;
}

}  // namespace strom::server
