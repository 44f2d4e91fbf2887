// What other events may do to a table during its refill, and to a successor.
#include "base/contains.h"
#include "coordinator/lake/rules.h"
#include "coordinator/replace/refill.h"

namespace strom::coordinator {

namespace {

// Returns the table that a user's event creates or changes, or null.
const TablePath* changed_path(const Event& event) {
  if (const auto* create = std::get_if<CreateTable>(&event)) return &create->path;
  if (const auto* view = std::get_if<CreateView>(&event)) return &view->path;
  if (const auto* reserve = std::get_if<ReserveTable>(&event)) return &reserve->path;
  if (const auto* attach = std::get_if<AttachTable>(&event)) return &attach->table.path;
  if (const auto* alter = std::get_if<AlterTable>(&event)) return &alter->path;
  if (const auto* drop = std::get_if<DropPartition>(&event)) return &drop->path;
  const auto* drop = std::get_if<DropTable>(&event);
  return drop != nullptr && !drop->is_successor ? &drop->path : nullptr;
}

// Returns the table that the event must leave alone for now, or null.
const TableState* busy_table(const State& state, const Event& event) {
  const auto* alter = std::get_if<AlterTable>(&event);
  const auto* drop = std::get_if<DropPartition>(&event);
  const auto* deletion = std::get_if<DeleteRecords>(&event);
  const TableState* table = nullptr;
  if (alter != nullptr && !alter->purges) table = state.find_table(alter->path);
  if (drop != nullptr && !drop->is_swap && !drop->expiry) table = state.find_table(drop->path);
  if (deletion != nullptr) table = state.find_table(deletion->table);
  if (table == nullptr || !table->registration.refill.holds_ddl()) return nullptr;
  const model::Refill& refill = table->registration.refill;
  if (alter != nullptr && alter->undo && alter->undo->id == refill.id &&
      refill.step != model::Refill::Step::kDecided)
    return nullptr;
  if (drop == nullptr) return table;
  const auto& keys = table->registration.partition_keys;
  const auto partition =
      model::resolve_partition(drop->path, keys, drop->spec, model::PartitionUse::kExisting);
  return partition.ok() && refill.scope.covers(keys, partition->name()) ? table : nullptr;
}

// An ALTER would reach the lake table of another table. One that disables the lake needs no catalog.
bool awaits_lake_switch(const State& state, const Event& event) {
  const auto* alter = std::get_if<AlterTable>(&event);
  const TableState* table = alter != nullptr && !alter->purges ? state.find_table(alter->path) : nullptr;
  return table != nullptr && is_lake_table(*table) && awaits_lake_name(*table) &&
         !alter->set.contains(model::kLakeEnabledKey) &&
         !contains(alter->reset, std::string(model::kLakeEnabledKey));
}

}  // namespace

bool awaits_refill(const State& state, const Event& event) {
  return busy_table(state, event) != nullptr || awaits_lake_switch(state, event);
}

Status check_refill_guard(const State& state, const Event& event) {
  if (const TablePath* path = changed_path(event); path != nullptr && model::successor_number(path->table))
    return model::validate_table_name(path->table);
  if (awaits_lake_switch(state, event)) {
    return make_error(
        ErrorCode::kInvalidTable,
        "the lake table of {0} is being switched; retry when `strom lake sync {0}` has succeeded",
        *changed_path(event));
  }
  const TableState* table = busy_table(state, event);
  if (table == nullptr) return {};
  return make_error(ErrorCode::kInvalidTable,
                    "the servers are replacing the rows of {0}; retry when `strom table undo {0} --list` no "
                    "longer shows replacement {1} as running",
                    table->path, table->registration.refill.id);
}

}  // namespace strom::coordinator
