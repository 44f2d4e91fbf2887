#include "lake/worker.h"

#include <algorithm>

#include "base/logging.h"
#include "client/admin.h"
#include "lake/eviction.h"

namespace strom::lake {

using async::Deadline;
using async::Task;

namespace {

constexpr async::Duration kHeartbeatInterval = std::chrono::milliseconds(250);
constexpr async::Duration kHeartbeatTimeout = std::chrono::seconds(10);
constexpr async::Duration kLastHeartbeatTimeout = std::chrono::seconds(1);
constexpr int64_t kIdleTablesReadPerRound = 10;

// A sync, another worker's round and a new coordinator each break the sequence of epochs.
bool may_skip_idle_round(const client::TieringClaim& claim, const client::TieringClaim& previous,
                         int64_t tables) {
  const int64_t period = (tables + kIdleTablesReadPerRound - 1) / kIdleTablesReadPerRound;
  return claim.coordinator_epoch == previous.coordinator_epoch &&
         claim.tiering_epoch == previous.tiering_epoch + 1 &&
         (claim.tiering_epoch + claim.table.value) % period != 0;
}

}  // namespace

Worker::Worker(client::Connection& connection, WorkerOptions options, OpenTable open_table)
    : connection_(connection),
      options_(std::move(options)),
      open_table_(std::move(open_table)),
      round_ended_(connection.loop()),
      scope_(connection.loop()) {
  scope_.spawn(send_heartbeats());
}

Task<void> Worker::stop() {
  for (auto& [id, table] : tables_) cancel(table);
  co_await scope_.stop();
  if (unreported_.finished.empty() && unreported_.failed.empty()) co_return;
  (void)co_await heartbeat(false, Deadline::after(connection_.loop(), kLastHeartbeatTimeout));
}

size_t Worker::running() const {
  return static_cast<size_t>(
      std::ranges::count_if(tables_, [](const auto& entry) { return entry.second.claim.has_value(); }));
}

void Worker::cancel(Table& table) {
  if (!table.claim) return;
  table.cancelled = true;
  if (table.lake != nullptr) table.lake->cancel();
}

Task<void> Worker::send_heartbeats() {
  bool failing = false;
  while (!scope_.stopping()) {
    const Result<bool> assigned =
        co_await heartbeat(running() < options_.concurrent_tables, scope_.deadline_after(kHeartbeatTimeout));
    if (scope_.stopping()) break;
    if (!assigned.ok() && !failing)
      log_warn("lake", "heartbeat failed, retrying reason={}", assigned.error().message);
    if (assigned.ok() && failing) log_info("lake", "heartbeats resumed");
    failing = !assigned.ok();
    const bool has_news = !unreported_.finished.empty() || !unreported_.failed.empty();
    if (failing || !(*assigned || has_news))
      co_await round_ended_.wait(scope_.deadline_after(kHeartbeatInterval));
  }
}

// Returns whether a table was assigned.
Task<Result<bool>> Worker::heartbeat(bool request_table, Deadline deadline) {
  client::TieringHeartbeat request = unreported_;
  request.worker = options_.name;
  request.request_table = request_table;
  request.asks_for_permits = true;
  for (const auto& [id, table] : tables_) {
    if (table.claim && !table.cancelled) request.running.push_back(*table.claim);
  }
  const auto response = STROM_CO_TRY(co_await client::LakeClient(connection_).heartbeat(request, deadline));
  STROM_CHECK(request.finished.size() <= unreported_.finished.size() &&
                  request.failed.size() <= unreported_.failed.size(),
              "two heartbeats have reported the same round");
  // More rounds may have ended meanwhile.
  unreported_.finished.erase(unreported_.finished.begin(),
                             unreported_.finished.begin() + std::ssize(request.finished));
  unreported_.failed.erase(unreported_.failed.begin(),
                           unreported_.failed.begin() + std::ssize(request.failed));
  for (const client::TieringClaim& claim : request.running) {
    const auto table = tables_.find(claim.table);
    if (table != tables_.end() && response.rejected.contains(claim.table)) cancel(table->second);
  }
  if (response.assigned) start_round(*response.assigned);
  co_return response.assigned.has_value();
}

void Worker::start_round(const client::TieringClaim& claim) {
  Table& table = tables_[claim.table];
  if (table.claim || scope_.stopping()) {
    cancel(table);
    unreported_.failed.push_back({claim, "the worker is stopping, or still ending an earlier round"});
    return;
  }
  STROM_CHECK(!table.cancelled, "the cancelled lake table of {} was kept", claim.path);
  table.claim = claim;
  scope_.spawn(tier(claim));
}

Task<void> Worker::tier(client::TieringClaim claim) {
  const Result<bool> more = co_await open_and_run(claim);
  Table& table = tables_.at(claim.table);
  STROM_CHECK(table.claim, "the round of {} has outlived its claim", claim.path);
  if (more.ok() || table.cancelled) {
    unreported_.finished.push_back({claim, !more.ok() || *more});
  } else {
    log_warn("lake", "round failed table={} reason={}", claim.path, more.error().message);
    unreported_.failed.push_back({claim, more.error().message});
  }
  if (more.ok() && !table.cancelled && table.lake != nullptr) {
    table.claim.reset();
    table.bytes = table.lake->cached_bytes();
    table.last_used = connection_.loop().now();
    evict();
  } else {
    tables_.erase(claim.table);
  }
  round_ended_.notify_all();
}

Task<Result<bool>> Worker::open_and_run(client::TieringClaim claim) {
  model::TableInfo info = STROM_CO_TRY(
      co_await client::Admin(connection_).table(claim.path, scope_.deadline_after(kHeartbeatTimeout)));
  Table& table = tables_.at(claim.table);
  if (info.table_id != claim.table || !info.options.lake_enabled || table.cancelled) co_return false;
  if (table.lake == nullptr || info.schema_id != table.info.schema_id ||
      info.descriptor() != table.info.descriptor())
    table.lake = open_table_(info);
  model::RemovalOrderPtr removal = std::move(claim.removal);
  const bool may_skip = removal == nullptr && !info.refill.is_active() &&
                        info.modified == table.info.modified &&
                        may_skip_idle_round(claim, table.previous, std::ssize(tables_));
  table.info = std::move(info);
  table.previous = std::move(claim);
  if (may_skip && co_await table.lake->is_idle()) co_return false;
  co_return co_await run_round(connection_, table.info, *table.lake, std::move(removal), options_.name,
                               scope_.stop_source());
}

void Worker::evict() {
  const async::Instant now = connection_.loop().now();
  std::vector<CachedTable> cached;
  for (const auto& [id, table] : tables_) {
    if (!table.claim)
      cached.push_back({id, table.bytes, now - table.last_used, table.info.options.lake_freshness});
  }
  for (const model::TableId id : tables_to_evict(std::move(cached), options_.cache_bytes)) tables_.erase(id);
}

}  // namespace strom::lake
