// The part of Lake that follows a switch: it moves the old lake table away, and then stages the new one or
// brings back that of an undo. The table serves meanwhile, and is not tiered.
#include "base/logging.h"
#include "coordinator/lake/lake.h"
#include "coordinator/lake/rules.h"
#include "model/store_settings.h"

namespace strom::coordinator {

using async::Task;

namespace {

constexpr async::Duration kNamingRetryPause = std::chrono::seconds(1);

}  // namespace

bool Lake::awaits_lake_table(const TableState& table) const {
  const auto found = namings_.find(table.id());
  return awaits_lake_name(table) && (found == namings_.end() || !found->second.ok());
}

// A call that times out has done a part of the move.
Task<Status> Lake::name_lake_table(TableId id) {
  const auto turn = co_await catalog_.turn();
  STROM_CO_TRY(
      co_await catalog_.apply_to_existing(model::DroppedLakeAction::kMoveBack, id, catalog_.deadline()));
  const TableState* table = coordinator_.state().find_table(id);
  if (table == nullptr) co_return Status();
  if (!table->lake->is_unpublished()) co_return co_await registry_.mark_named(id);
  if (!is_lake_table(*table)) co_return Status();
  std::optional<LakeOperation> creation = STROM_CO_TRY(
      co_await operation_for({table->path, table_info(*table).descriptor(), std::nullopt, true}));
  if (!creation) co_return make_error(ErrorCode::kRequestTimeOut, "the table has changed meanwhile");
  co_return co_await catalog_.apply(*std::move(creation), catalog_.deadline());
}

Task<void> Lake::keep_naming() {
  const State& state = coordinator_.state();
  while (!scope_.stopping()) {
    std::vector<TableId> due;
    for (const auto& [path, table] : state.tables) {
      if (awaits_lake_table(table)) due.push_back(table.id());
    }
    if (due.empty()) co_await coordinator_.changed().wait(scope_.until_stopped());
    bool has_failed = false;
    for (const TableId id : due) {
      const Status named = co_await name_lake_table(id);
      has_failed = has_failed || !named.ok();
      const TableState* table = state.find_table(id);
      if (table == nullptr || scope_.stopping()) continue;
      if (!named.ok() && !namings_.contains(id)) {
        log_warn("coordinator", "failed to switch a lake table, retrying table={} reason={}", table->path,
                 named.error().message);
      }
      namings_[id] = named;
      refresh_tables();
      if (named.ok()) (void)request_sync(table->path);  // The lake may be disabled.
    }
    if (has_failed) co_await async::sleep_for(loop_, kNamingRetryPause, &scope_.stop_source());
  }
}

// A paused worker could publish into the directory of a later table, so the coordinator does it.
Task<Status> Lake::commit(TableId id, model::LakeSnapshotEntry entry,
                          std::optional<int64_t> earliest_to_keep) {
  if (const TableState* table = coordinator_.state().find_table(id);
      table != nullptr && table->lake && table->lake->is_unpublished()) {
    const auto deadline = catalog_.deadline();
    const auto turn = co_await catalog_.turn();
    STROM_CO_TRY(co_await catalog_.apply_to_existing(model::DroppedLakeAction::kPublish, id, deadline));
  }
  co_return co_await registry_.commit(id, std::move(entry), earliest_to_keep);
}

Status Lake::check_can_stage(const LakeDdl& ddl) const {
  const auto format = STROM_TRY(model::TableOptions::parse(ddl.descriptor.properties)).lake_format;
  const bool has_worker =
      schedule_.is_builtin() || (loop_.now() < strom_worker_expires_ && loop_.now() >= flink_job_expires_);
  if (format == model::LakeFormat::kLance || !has_worker)
    return Error{ErrorCode::kUnsupportedVersion, "Strom does not tier it"};
  // The old lake table is deleted later, perhaps with its whole directory.
  constexpr std::string_view kLocation = "iceberg.location";
  const TableState* old = coordinator_.state().find_table(ddl.path);
  const std::string location = model::setting_or(ddl.descriptor.custom_properties, kLocation);
  if (location.empty() || old == nullptr ||
      location != model::setting_or(old->registration.custom_properties, kLocation))
    return {};
  return make_error(ErrorCode::kUnsupportedVersion, "the old and the new table have the same {}", kLocation);
}

}  // namespace strom::coordinator
