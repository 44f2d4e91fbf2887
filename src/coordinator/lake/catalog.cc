#include "coordinator/lake/catalog.h"

#include <algorithm>

#include "base/logging.h"
#include "coordinator/lake/rules.h"
#include "coordinator/lake/snapshot_reader.h"
#include "coordinator/reservations.h"
#include "model/lake_path.h"
#include "model/lake_rebase.h"

namespace strom::coordinator {

using async::Task;
using model::DroppedLakeAction;
using model::DroppedLakeOutcome;

namespace {

bool has_lake_name(const TableState& table, const model::DroppedLakes& name) {
  return model::lake_path(table.path, table.registration.properties) == name.path &&
         movable_format(table.registration.properties) == name.format;
}

std::string refusal_of(const Status& own) { return own.ok() ? "" : own.error().message; }

Status check_not_shared(const DroppedState& dropped, std::string_view action) {
  model::LakeTableNode node;
  node.is_shared = dropped.entry.shares_lake;
  Status own = model::check_lake_not_shared(node, dropped.entry.path, action);
  if (own.ok()) return own;
  return reword(own.error(), "{}, after {}", own.error().message,
                dropped.can_undrop() ? "undropping the table"
                                     : "creating the table again with its table.datalake.format, but without "
                                       "table.datalake.enabled");
}

}  // namespace

async::Deadline LakeCatalog::deadline() {
  return scope_.deadline_after(coordinator_.settings().options.get(option::kLakeCatalogTimeout));
}

Status LakeCatalog::check_in_time(const TablePath& path, async::Deadline deadline) const {
  if (!deadline.passed(scope_.loop()) && !deadline.stopped()) return {};
  return make_error(ErrorCode::kUnknownServerError,
                    "table {}: timed out waiting for other lake catalog operations; retry", path);
}

Task<Status> LakeCatalog::apply(LakeOperation operation, async::Deadline deadline) {
  using enum LakeOperation::Kind;
  const TablePath path = operation.ddl.path;
  const model::Properties& properties = operation.ddl.descriptor.properties;
  if (const auto format = movable_format(properties);
      format && (operation.kind == kCreate || operation.kind == kCheckSwitch)) {
    operation.dropped =
        STROM_CO_TRY(co_await dropped_lakes(model::lake_path(path, properties), *format,
                                            operation.kind == kCreate ? std::nullopt : std::optional(path)));
  }
  if (port_ == nullptr)
    co_return make_error(ErrorCode::kLakeStorageNotConfigured,
                         "this server was built without a lake catalog");
  STROM_CO_TRY(check_in_time(path, deadline));
  const Status applied = co_await port_->apply(
      std::move(operation), lake_config(coordinator_.state(), coordinator_.settings()).child_options(),
      deadline);
  if (!applied.ok())
    log_warn("coordinator", "lake catalog operation failed table={} reason={}", path,
             applied.error().message);
  co_return applied;
}

Task<Status> LakeCatalog::apply_to_existing(DroppedLakeAction action, TableId id, async::Deadline deadline) {
  const TableState* table = coordinator_.state().find_table(id);
  if (table == nullptr) co_return Status();
  const model::Properties& properties = table->registration.properties;
  model::DroppedLakes lakes = STROM_CO_TRY(co_await dropped_lakes(
      model::lake_path(table->path, properties), movable_format(properties).value(), table->path));
  const auto own = std::ranges::find(lakes.tables, id, &model::DroppedLakes::Table::id);
  if (own == lakes.tables.end()) co_return Status();
  // An empty lake table is taken for that of the last one.
  std::rotate(lakes.tables.begin(), own, own + 1);
  STROM_CO_TRY(co_await apply_to_dropped({action, std::move(lakes), id}, deadline));
  co_return Status();
}

Task<Result<model::DroppedLakes>> LakeCatalog::dropped_lakes(TablePath lake_path, model::LakeFormat format,
                                                             std::optional<TablePath> existing) {
  model::DroppedLakes found{.path = std::move(lake_path),
                            .format = format,
                            .cluster = STROM_CO_TRY(co_await read_cluster_id(coordinator_.store())),
                            .remote_root = coordinator_.settings().remote_data_dir};
  const State& state = coordinator_.state();
  found.is_in_use = std::ranges::any_of(state.tables, [&](const auto& named) {
    return (is_lake_table(named.second) || named.second.lake) && has_lake_name(named.second, found);
  });
  std::vector<const DroppedState*> entries;
  for (const auto& [id, dropped] : state.dropped) {
    if (dropped.entry.has_lake && has_lake_name(dropped.table, found)) entries.push_back(&dropped);
  }
  std::ranges::sort(entries, {}, [](const DroppedState* one) { return one->entry.dropped; });
  for (const DroppedState* dropped : entries) {
    found.tables.push_back({dropped->entry.id, dropped->table.registration.created,
                            refusal_of(check_not_shared(*dropped, "move or purge"))});
  }
  if (const TableState* table = existing ? state.find_table(*existing) : nullptr;
      table != nullptr && (is_lake_table(*table) || table->lake) && has_lake_name(*table, found)) {
    const model::LakeTableNode node = table->lake.value_or(model::LakeTableNode());
    found.tables.push_back({table->id(), table->registration.created,
                            refusal_of(model::check_lake_not_shared(node, table->path, "move"))});
  }
  if (found.tables.empty()) co_return found;
  if (const auto permit = co_await coordinator_.permit_release(deadline()); !permit.ok()) {
    for (model::DroppedLakes::Table& table : found.tables) table.refusal = permit.error().message;
  }
  co_return found;
}

Task<Result<DroppedLakeOutcome>> LakeCatalog::apply_to_dropped(DroppedLakeOperation operation,
                                                               async::Deadline deadline) {
  if (port_ == nullptr) co_return DroppedLakeOutcome();
  STROM_CO_TRY(check_in_time(operation.dropped.path, deadline));
  co_return co_await port_->apply_to_dropped(
      std::move(operation), lake_config(coordinator_.state(), coordinator_.settings()).child_options(),
      deadline);
}

Task<Result<DroppedLakeOutcome>> LakeCatalog::apply_to_entry(DroppedLakeAction action, TableId table,
                                                             async::Deadline deadline) {
  const auto found = coordinator_.state().dropped.find(table);
  if (found == coordinator_.state().dropped.end()) co_return DroppedLakeOutcome();
  const TableState& dropped = found->second.table;
  const auto format = movable_format(dropped.registration.properties);
  if (!format) co_return DroppedLakeOutcome{.is_unstamped = true};
  model::DroppedLakes lakes = STROM_CO_TRY(
      co_await dropped_lakes(model::lake_path(dropped.path, dropped.registration.properties), *format));
  if (std::ranges::count(lakes.tables, table, &model::DroppedLakes::Table::id) == 0)
    co_return DroppedLakeOutcome();
  co_return co_await apply_to_dropped({action, std::move(lakes), table}, deadline);
}

Task<Status> LakeCatalog::submit_undrop(UndropTable event, std::string client) {
  const auto& entries = coordinator_.state().dropped;
  if (!entries.contains(event.table) || !entries.at(event.table).entry.has_lake)
    co_return co_await coordinator_.submit(std::move(event), std::move(client));
  const auto deadline = this->deadline();
  const auto turn = co_await turns_.next();
  STROM_CO_TRY(coordinator_.check(event));
  const TableState& table = entries.at(event.table).table;
  STROM_CO_TRY(check_lake_path_is_free(coordinator_.state(), {table.path, table_info(table).descriptor()}));
  STROM_CO_TRY(co_await apply_to_entry(DroppedLakeAction::kMoveBack, event.table, deadline));
  co_return co_await coordinator_.submit(std::move(event), std::move(client));
}

Task<Result<std::optional<std::string>>> LakeCatalog::vacate(TablePath lake_path, model::LakeFormat format,
                                                             bool dry_run) {
  const auto deadline = this->deadline();
  const auto turn = co_await turns_.next();
  model::DroppedLakes lakes = STROM_CO_TRY(co_await dropped_lakes(std::move(lake_path), format));
  if (lakes.tables.empty()) co_return std::optional<std::string>();
  if (dry_run) co_return std::optional(std::string());
  const DroppedLakeOutcome outcome = STROM_CO_TRY(
      co_await apply_to_dropped({DroppedLakeAction::kVacate, std::move(lakes), std::nullopt}, deadline));
  co_return std::optional(outcome.location);
}

Status LakeCatalog::check_purge(TableId table) const {
  const State& state = coordinator_.state();
  if (const TableState* live = state.find_table(table); live != nullptr && live->lake)
    return model::check_lake_not_shared(*live->lake, live->path, "purge");
  const auto found = state.dropped.find(table);
  // Another table may have taken over the lake table of an expired entry.
  if (found == state.dropped.end() || found->second.entry.expired) return {};
  return check_not_shared(found->second, "purge");
}

Task<Result<DroppedLakeOutcome>> LakeCatalog::purge_dropped(TableId table, std::string client) {
  const auto deadline = this->deadline();
  const auto turn = co_await turns_.next();
  const auto found = coordinator_.state().dropped.find(table);
  if (found == coordinator_.state().dropped.end()) co_return DroppedLakeOutcome();
  STROM_CHECK(found->second.entry.expired, "the dropped table {} can still be undropped", table);
  const TablePath path = found->second.entry.path;
  auto outcome = co_await apply_to_entry(DroppedLakeAction::kPurge, table, deadline);
  if (!outcome.ok()) {
    co_return reword(
        outcome.error(),
        "the data of table {0} is deleted, but not its lake table: {1}. Repeat `strom table purge "
        "{0} --id {2}`",
        path, outcome.error().message, table);
  }
  STROM_CO_TRY(
      co_await coordinator_.submit(ChangeDropped{table, ChangeDropped::Kind::kForget}, std::move(client)));
  co_return outcome;
}

Task<Result<std::optional<TableId>>> LakeCatalog::purge_orphan(TablePath path, std::optional<TableId> table) {
  const LakeConfig config = lake_config(coordinator_.state(), coordinator_.settings());
  std::optional<TableId> purged;
  if (!config.unavailable().empty() || !path.validate().ok()) co_return purged;
  const auto deadline = this->deadline();
  const auto turn = co_await turns_.next();
  // The lake table of a running restore has no table yet either, so only its ID selects it.
  const Reservations restores =
      reservations_of(coordinator_.state(), coordinator_.settings(),
                      ReserveTable{path, "", 0, model::kNoTimestamp}, model::kNoTimestamp);
  if (!table && !restores.others.empty()) co_return purged;
  for (const model::LakeFormat format : {model::LakeFormat::kPaimon, model::LakeFormat::kIceberg}) {
    if (!config.cluster_format().empty() && config.cluster_format() != to_string(format)) continue;
    STROM_CO_TRY(co_await coordinator_.permit_release(deadline));
    model::DroppedLakes lakes = STROM_CO_TRY(co_await dropped_lakes(path, format));
    if (lakes.is_in_use || lakes.cluster.empty()) continue;
    const DroppedLakeOutcome outcome = STROM_CO_TRY(
        co_await apply_to_dropped({DroppedLakeAction::kPurgeOrphan, std::move(lakes), table}, deadline));
    if (outcome.orphan) purged = outcome.orphan;
  }
  co_return purged;
}

}  // namespace strom::coordinator
