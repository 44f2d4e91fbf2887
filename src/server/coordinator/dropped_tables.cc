#include "server/coordinator/dropped_tables.h"

#include <algorithm>

#include "async/join.h"
#include "base/logging.h"
#include "coordinator/dropped/plan.h"
#include "coordinator/lake/lake.h"
#include "coordinator/lake/rules.h"
#include "server/coordinator/system_database.h"

namespace strom::server {

using async::Task;
using coordinator::ChangeDropped;
using coordinator::DroppedState;
using model::TableId;
using model::TablePath;
using model::Timestamp;

namespace {

constexpr Millis kLongestProtection = std::chrono::hours(24);
constexpr Millis kLongestKeepTime = std::chrono::hours(24 * 365 * 100);
constexpr Millis kLongestExpiryPause = std::chrono::seconds(10);  // The wall clock may jump.
constexpr Millis kExpiryRetryPause = std::chrono::seconds(1);
constexpr Millis kLakePurgeRetryPause = std::chrono::seconds(30);
constexpr size_t kConcurrentDrops = 32;

Status check_protection(Millis duration) {
  if (duration >= Millis(0) && duration <= kLongestProtection) return {};
  return make_error(ErrorCode::kInvalidConfig, "invalid protection of {} ms; expected 0 to {}",
                    duration.count(), kLongestProtection.count());
}

model::DroppedTable listed_entry(const coordinator::State& state, const DroppedState& dropped) {
  model::DroppedTable entry = dropped.entry;
  entry.expired = !dropped.can_undrop();
  entry.incomplete = !entry.expired && coordinator::undrop_risk(state, dropped).has_value();
  return entry;
}

// Every drop of such a table leaves an entry, by which a later CREATE moves its lake table out of the way.
bool leaves_lake_table(const coordinator::TableState& table) {
  return coordinator::is_lake_table(table) || table.lake;
}

}  // namespace

Millis drop_keep_time(const Options& options) {
  return std::min<Millis>(options.get(option::kDropKeepTime), kLongestKeepTime);
}

Error no_dropped_table(const TablePath& path, std::optional<TableId> id) {
  return make_error(ErrorCode::kTableNotExist,
                    "dropped table {}{} not found; `strom table list --dropped` shows those that are kept",
                    path, id ? fmt::format(" with ID {}", *id) : "");
}

DroppedTables::DroppedTables(const Services& home, Surroundings around, const MetricScope& metrics)
    : home_(home),
      coordinator_(around.coordinator),
      salvage_(around.salvage),
      lake_(around.lake),
      channels_(std::move(around.channels)),
      kept_(metrics.gauge("droppedTableCount", "Number of dropped tables whose data is kept for an undrop.")),
      kept_bytes_(metrics.gauge("droppedTableBytes",
                                "Size of all replicas of the dropped tables that are kept, in bytes.")),
      expired_early_(metrics.counter("droppedTablesExpiredEarly",
                                     "Number of dropped tables that were deleted early to free a disk.")),
      scope_(home.loop()) {}

// The order of a name's drops must not depend on the clocks of two coordinators.
Timestamp DroppedTables::drop_time(const TablePath& path, Timestamp now) const {
  const auto earlier = coordinator::dropped_named(coordinator_.state(), path);
  return earlier.empty() ? now : std::max(now, earlier.front()->entry.dropped + 1);
}

Task<Status> DroppedTables::drop_and_keep(TableId id, coordinator::KeepDropped keep, std::string client) {
  const coordinator::TableState* table = coordinator_.state().find_table(id);
  if (table == nullptr) co_return make_error(ErrorCode::kTableNotExist, "table ID {} not found", id);
  coordinator::DropTable event{.path = table->path, .id = id};
  DropPreparation preparation(home_, coordinator_, channels_, id, scope_);
  if (std::max(keep.expires, keep.protected_until) > now()) co_await preparation.run(keep);
  event.keep = std::move(keep);
  Status dropped = co_await coordinator_.submit(std::move(event), std::move(client));
  if (!dropped.ok()) co_await preparation.undo();
  co_return dropped;
}

Task<Result<DroppedTables::Entries>> DroppedTables::drop_table(TablePath path, DropRequest request) {
  using enum DropRequest::Mode;
  const coordinator::DropTable plain{path, request.ignore_if_missing, request.id};
  STROM_CO_TRY(check_spares_system_database(plain));
  STROM_CO_TRY(check_protection(request.protect.value_or(Millis(0))));
  if (request.protect && request.mode == kPurge)
    co_return make_error(ErrorCode::kInvalidConfig, "a drop cannot both purge and protect table {}", path);
  STROM_CO_TRY(co_await coordinator_.until_leads());
  const Options& options = coordinator_.settings().options;
  const Millis keep_time = drop_keep_time(options);
  const coordinator::TableState* table = coordinator_.state().find_table(path);
  const bool has_lake = table != nullptr && leaves_lake_table(*table);
  const bool deletes =
      request.mode == kUnspecified && (!options.get(option::kDropKeepAll) || keep_time == Millis(0));
  if (deletes && !has_lake) {
    STROM_CO_TRY(co_await coordinator_.submit(plain, request.client));
    co_return Entries();
  }
  if (table == nullptr || (request.id && table->id() != *request.id)) {
    // No table has this ID, so one that is created meanwhile stays. The event confirms the leadership.
    STROM_CO_TRY(
        co_await coordinator_.submit(coordinator::DropTable{path, request.ignore_if_missing, TableId(-1)}));
    co_return Entries();
  }
  if (request.mode == kPurge) STROM_CO_TRY(lake_.catalog().check_purge(table->id()));
  model::DroppedTable entry{.id = table->id(), .path = path, .dropped = now(), .expired = true};
  const bool keeps = !deletes && request.mode != kPurge && (keep_time > Millis(0) || request.protect);
  const Timestamp time = drop_time(path, now());
  coordinator::KeepDropped keep{.dropped = time, .expires = keeps ? time + keep_time.count() : now()};
  if (request.protect) keep.protected_until = now() + request.protect->count();
  const Status dropped = co_await (
      keeps || has_lake ? drop_and_keep(entry.id, std::move(keep), request.client)
                        : coordinator_.submit(coordinator::DropTable{path, false, entry.id}, request.client));
  if (dropped.code() == ErrorCode::kTableNotExist && request.ignore_if_missing) co_return Entries();
  STROM_CO_TRY(dropped);
  if (has_lake && request.mode == kPurge) {
    entry.has_lake = STROM_CO_TRY(co_await purge_entry(entry.id, request.client));
  } else if (has_lake && !keeps) {
    (void)co_await coordinator_.submit(ChangeDropped{entry.id});  // Otherwise keep_expiring() does it.
  }
  const auto found = coordinator_.state().dropped.find(entry.id);
  if (found != coordinator_.state().dropped.end()) entry = listed_entry(coordinator_.state(), found->second);
  co_return Entries{std::move(entry)};
}

// Each table is an event of its own, so a failure leaves the database with the others.
Task<Result<DroppedTables::Entries>> DroppedTables::drop_database(std::string name, bool cascade,
                                                                  DropRequest request) {
  coordinator::DropDatabase event{name, request.ignore_if_missing, cascade, cascade};
  STROM_CO_TRY(check_spares_system_database(event));
  if (request.id || request.protect)
    co_return make_error(ErrorCode::kInvalidConfig, "the drop of a database takes no table ID or protection");
  STROM_CO_TRY(co_await coordinator_.until_leads());
  const bool one_by_one = request.mode != DropRequest::Mode::kUnspecified ||
                          coordinator_.settings().options.get(option::kDropKeepAll);
  Entries all;
  if (cascade && coordinator_.check(event).ok()) {
    std::vector<TablePath> paths;
    for (const auto& [path, table] : coordinator_.state().tables) {
      if (path.database == name && !model::successor_number(path.table) &&
          (one_by_one || leaves_lake_table(table)))
        paths.push_back(path);
    }
    request.ignore_if_missing = true;
    const auto drop = [&](TablePath path) { return drop_table(std::move(path), request); };
    for (auto& dropped : co_await async::for_each(scope_.loop(), std::move(paths), kConcurrentDrops, drop))
      std::ranges::move(STROM_CO_TRY(std::move(dropped)), std::back_inserter(all));
  }
  event.cascade = cascade && !one_by_one;  // A table that was created meanwhile must not be deleted.
  STROM_CO_TRY(co_await coordinator_.submit(std::move(event), request.client));
  co_return all;
}

DroppedTables::Entries DroppedTables::list(const std::optional<std::string>& database) const {
  Entries entries;
  for (const auto& [id, dropped] : coordinator_.state().dropped) {
    if (!database || dropped.entry.path.database == *database)
      entries.push_back(listed_entry(coordinator_.state(), dropped));
  }
  std::ranges::sort(entries, [](const model::DroppedTable& one, const model::DroppedTable& other) {
    return std::tie(one.path, other.dropped, other.id) < std::tie(other.path, one.dropped, one.id);
  });
  return entries;
}

// The entry goes last, so a purge that fails can be repeated.
Task<Result<bool>> DroppedTables::purge_entry(TableId id, std::string client) {
  STROM_CO_TRY(lake_.catalog().check_purge(id));
  const Status deleted =
      co_await coordinator_.submit(ChangeDropped{id, ChangeDropped::Kind::kDeleteData}, client);
  if (deleted.code() == ErrorCode::kTableNotExist && coordinator_.state().find_table(id) == nullptr)
    co_return false;
  STROM_CO_TRY(deleted);
  if (!coordinator_.state().dropped.contains(id)) co_return false;
  co_return STROM_CO_TRY(co_await lake_.catalog().purge_dropped(id, std::move(client))).is_unstamped;
}

Task<Result<DroppedTables::Entries>> DroppedTables::purge(TablePath path, std::optional<TableId> id,
                                                          std::string client) {
  STROM_CO_TRY(co_await coordinator_.until_leads());
  Entries purged;
  for (const DroppedState* dropped : coordinator::dropped_named(coordinator_.state(), path)) {
    if (!id || dropped->entry.id == *id) purged.push_back(dropped->entry);
  }
  for (model::DroppedTable& entry : purged) {
    entry.has_lake = STROM_CO_TRY(co_await purge_entry(entry.id, client));
    entry.expired = true;
  }
  // An earlier release may have left a lake table without an entry.
  if (!id || purged.empty()) {
    const auto orphan = co_await lake_.catalog().purge_orphan(path, id);
    if (!orphan.ok()) {
      co_return in_context(orphan.error(), "{}failed to look for a lake table of {}",
                           purged.empty() ? "" : "purged the listed tables, but ", path);
    }
    if (*orphan) purged.push_back({.id = **orphan, .path = path, .dropped = now(), .expired = true});
  }
  if (purged.empty()) co_return no_dropped_table(path, id);
  co_return purged;
}

Task<Status> DroppedTables::protect(TablePath path, TableId id, Millis duration) {
  STROM_CO_TRY(check_protection(duration));
  STROM_CO_TRY(co_await coordinator_.until_leads());
  const auto found = coordinator_.state().dropped.find(id);
  if (found == coordinator_.state().dropped.end() || found->second.entry.path != path)
    co_return no_dropped_table(path, id);
  const Timestamp until = duration > Millis(0) ? now() + duration.count() : model::kNoTimestamp;
  co_return co_await coordinator_.submit(ChangeDropped{id, ChangeDropped::Kind::kProtect, until});
}

Task<Result<DroppedTables::Entries>> DroppedTables::expire_early(std::vector<TableId> tables) {
  STROM_CO_TRY(co_await coordinator_.until_leads());
  const coordinator::State& state = coordinator_.state();
  std::optional<model::DroppedTable> oldest;
  for (const TableId id : tables) {
    if (!coordinator::is_kept(state, id)) continue;
    const model::DroppedTable& entry = state.dropped.at(id).entry;
    if (entry.protected_until <= now() && (!oldest || entry.dropped < oldest->dropped)) oldest = entry;
  }
  if (!oldest) co_return Entries();
  STROM_CO_TRY(co_await coordinator_.submit(ChangeDropped{oldest->id, ChangeDropped::Kind::kExpireEarly}));
  if (coordinator::is_kept(state, oldest->id)) co_return Entries();
  log_warn("coordinator", "deleted a dropped table early, because a disk is filling table={} table_id={}",
           oldest->path, oldest->id);
  expired_early_.add();
  oldest->expired = true;
  co_return Entries{*std::move(oldest)};
}

Task<void> DroppedTables::keep_expiring() {
  while (!scope_.stopping()) {
    std::vector<TableId> due;
    Millis pause = kLongestExpiryPause;
    double count = 0, bytes = 0;
    for (const auto& [id, dropped] : coordinator_.state().dropped) {
      if (dropped.entry.expired) continue;
      ++count;
      bytes += static_cast<double>(std::max<int64_t>(dropped.entry.local_bytes, 0));
      if (dropped.entry.deadline() <= now()) due.push_back(id);
      pause = std::min(pause, Millis(dropped.entry.deadline() - now()));
    }
    kept_.set(count);
    kept_bytes_.set(bytes);
    if (due.empty()) {
      co_await coordinator_.changed().wait(count > 0 ? scope_.deadline_after(pause) : scope_.until_stopped());
      continue;
    }
    Status done;
    for (size_t i = 0; i < due.size() && done.ok() && !scope_.stopping(); ++i)
      done = co_await coordinator_.submit(ChangeDropped{due[i]});
    if (!done.ok()) co_await async::sleep_for(scope_.loop(), kExpiryRetryPause, &scope_.stop_source());
  }
  kept_.set(0);
  kept_bytes_.set(0);
}

// The lake table of a replaced table goes at its deadline, even if a full disk has ended its entry earlier.
Task<void> DroppedTables::keep_purging_lakes() {
  while (!scope_.stopping()) {
    std::vector<TableId> due;
    std::optional<Millis> pause;
    for (const auto& [id, dropped] : coordinator_.state().dropped) {
      const model::DroppedTable& entry = dropped.entry;
      if (!entry.expired || !entry.replaced || entry.shares_lake) continue;
      if (entry.deadline() <= now()) due.push_back(id);
      pause = std::min(pause.value_or(kLongestExpiryPause), Millis(entry.deadline() - now()));
    }
    bool has_failed = false;
    for (const TableId id : due) {
      const auto purged = co_await lake_.catalog().purge_dropped(id, "");
      if (purged.ok() || scope_.stopping()) continue;
      has_failed = true;
      log_warn("coordinator", "failed to delete a replaced table's lake table, retrying reason={}",
               purged.error().message);
    }
    if (has_failed) co_await async::sleep_for(scope_.loop(), kLakePurgeRetryPause, &scope_.stop_source());
    if (due.empty())
      co_await coordinator_.changed().wait(pause ? scope_.deadline_after(*pause) : scope_.until_stopped());
  }
}

}  // namespace strom::server
