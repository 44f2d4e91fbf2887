#include "server/cluster/membership.h"

#include <nlohmann/json.hpp>

#include "base/logging.h"
#include "metastore/follow.h"
#include "model/features.h"
#include "model/json.h"
#include "model/node_paths.h"

namespace strom::server {

using async::Task;
using metastore::Operation;

namespace {

constexpr async::Duration kTryAgainAfter = std::chrono::seconds(1);
// An entry of this data directory at another place is of a server that has rebooted or moved, or whose disk
// was cloned. It gets this long to prove alive.
constexpr async::Duration kMovedServerPatience = std::chrono::seconds(2);

model::TabletServerRegistration registration_in(const std::optional<metastore::Node>& entry) {
  auto parsed = model::TabletServerRegistration::parse_json(entry ? as_text(entry->data) : "");
  return parsed.ok() ? *std::move(parsed) : model::TabletServerRegistration();
}

}  // namespace

Membership::Membership(async::Runtime& runtime, metastore::Metastore& store, model::ServerId server,
                       model::TabletServerRegistration registration, std::string place, Patience patience,
                       std::function<void()> on_claim)
    : runtime_(runtime),
      store_(store),
      path_(model::node_paths::tablet_server(server)),
      claim_path_(fmt::format("{}/{}", model::node_paths::kServerClaims, server)),
      registration_(std::move(registration)),
      place_(std::move(place)),
      patience_(patience),
      on_claim_(std::move(on_claim)),
      changed_(runtime.loop(0)),
      scope_(runtime.loop(0)) {}

Task<Status> Membership::enter(std::vector<model::Endpoint> endpoints) {
  registration_.endpoints = std::move(endpoints);
  STROM_CO_TRY(co_await take_place());
  scope_.spawn(stay());
  scope_.spawn(metastore::follow(store_, claim_path_, scope_, [this] { return refute_claim(); }));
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
    if (displaced_) {
      log_error("server", "lost the server ID, stop this process reason={}", taken.error().message);
      co_return;
    }
    log_warn("server", "failed to re-register, retrying reason={}", taken.error().message);
    lost_ = true;
    co_await async::sleep_for(scope_.loop(), kTryAgainAfter, &scope_.stop_source());
  }
}

Status Membership::health() const { return displaced_ ? Status(duplicate(std::nullopt)) : Status(); }

Error Membership::duplicate(const std::optional<metastore::Node>& entry) const {
  return make_error(ErrorCode::kInvalidConfig,
                    "another tablet server is registered at {}{}. Give each its own tablet-server.id", path_,
                    entry ? fmt::format(": {}", as_text(entry->data)) : "");
}

Task<Status> Membership::refute_claim() {
  if (!STROM_CO_TRY(co_await store_.get(claim_path_))) co_return Status();
  const auto entry = STROM_CO_TRY(co_await store_.get(path_));
  if (registration_in(entry).life != registration_.life) co_return Status();
  log_warn("server", "another process has asked for this server's ID path={}", path_);
  on_claim_();
  std::vector writes{Operation::remove_tree(claim_path_)};
  STROM_CO_TRY(co_await store_.commit(std::move(writes)));
  co_return Status();
}

// The new entry also refutes the claims of other processes that wait.
Task<Status> Membership::take_place() {
  for (bool is_taken = false; !is_taken;) {
    const auto entry = STROM_CO_TRY(co_await await_vacancy());
    registration_.registered = model::Timestamp(runtime_.clock().wall_ms());
    model::Json document = STROM_CO_TRY(model::parse_json_object(
        model::with_supported_features(registration_.to_json()), ErrorCode::kUnknownServerError));
    document[model::kOwnMember]["place"] = place_;
    std::vector writes{Operation::remove_tree(claim_path_)};
    if (entry) writes.push_back(Operation::remove(path_, entry->version));
    const std::string text = model::dump_json(document);
    writes.push_back(Operation::create_ephemeral(path_, Buffer(text.begin(), text.end())));
    claimed_.reset();  // A commit that fails may have removed the claim too.
    is_taken = STROM_CO_TRY(co_await store_.commit(std::move(writes))).committed();
  }
  co_return Status();
}

Task<Result<std::optional<metastore::Node>>> Membership::await_vacancy() {
  while (true) {
    bool changed = false;
    const auto note_change = [this, &changed] {
      changed = true;
      changed_.notify_all();
    };
    const std::array watches{store_.watch(path_, note_change), store_.watch(claim_path_, note_change)};
    const auto found = STROM_CO_TRY(co_await store_.get(path_));
    if (claimed_) displaced_ = !STROM_CO_TRY(co_await store_.get(claim_path_));
    if (displaced_) co_return duplicate(found);
    const bool is_own_directory = registration_in(found).life.intact_since == registration_.life.intact_since;
    // At the same place, the process that made the entry is gone, or is this one.
    if (!found || (is_own_directory && as_text(found->data).contains(model::dump_json(place_))))
      co_return found;
    const async::Instant began = claimed_.value_or(scope_.loop().now());
    const async::Deadline deadline{began + (is_own_directory ? kMovedServerPatience : patience_),
                                   &scope_.stop_source()};
    const bool has_waited = claimed_ && deadline.passed(scope_.loop());
    if (has_waited && is_own_directory) co_return found;
    if (has_waited || scope_.stopping()) co_return duplicate(found);
    if (!claimed_) {
      log_warn("server",
               "server ID is already registered, waiting for that session to expire path={} entry={}", path_,
               as_text(found->data));
      std::vector writes{Operation::put(claim_path_, {})};
      if (STROM_CO_TRY(co_await store_.commit(std::move(writes))).committed()) claimed_ = began;
    }
    // A watch is also silent if its connection has died, so the nodes are read again after a timeout.
    auto waited = async::WaitResult::kReady;
    while (!changed && waited == async::WaitResult::kReady) waited = co_await changed_.wait(deadline);
  }
}

}  // namespace strom::server
