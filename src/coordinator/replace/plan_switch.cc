#include <algorithm>
#include <set>

#include "coordinator/dropped/plan.h"
#include "coordinator/lake/rules.h"
#include "coordinator/replace/plan.h"
#include "coordinator/replace/rebuild.h"
#include "coordinator/replace/refill.h"
#include "coordinator/replace/switch.h"
#include "model/mirror.h"
#include "model/rebuild.h"

namespace strom::coordinator {

namespace {

// The entry lasts that long even if strom.drop.keep-time is zero.
constexpr Millis kNextTableProtection = std::chrono::hours(24);

Result<DroppedState> successor_entry(const State& state, const TableState& table, const SwitchTable& event,
                                     Timestamp now, Plan& plan) {
  const TableState* successor = state.find_table(model::successor_path(table.path, event.keep.id.value));
  const bool exists = successor != nullptr && successor->id() == event.next;
  if (event.rebuilt && !(exists && table.registration.refill.seal == event.seal &&
                         is_sealed_for_drop(table, *event.rebuilt, now)))
    return make_error(ErrorCode::kRequestTimeOut, "table {} changed while its rebuild was ending",
                      table.path);
  if (!exists || is_refill_successor(*successor) ||
      is_rebuild_successor(*successor) != event.rebuilt.has_value())
    return make_error(ErrorCode::kInvalidTable, "the new rows of {} are gone", table.path);
  STROM_TRY(check_has_no_loss(*successor));
  DroppedState next = STROM_TRY(entry_of(state, *successor, event.successor, now));
  next.entry.path = next.table.path = table.path;
  model::TableRegistration& own = next.table.registration;
  own.properties.erase(model::kMirrorKey);
  own.custom_properties.erase(model::kRebuiltFromKey);
  if (event.rebuilt)
    own.custom_properties.set(model::kRebuiltFromKey,
                              model::origin_of(table.id(), table.registration.custom_properties));
  copy_table_nodes(next, event.successor.nodes, plan);
  return next;
}

Result<DroppedState> predecessor_entry(const State& state, const TableState& table,
                                       const SwitchTable& event) {
  const auto found = state.dropped.find(event.next);
  if (found == state.dropped.end() || !found->second.can_undrop() || found->second.entry.path != table.path)
    return no_replacement(table.path, *event.undoes);
  if (const auto risk = undrop_risk(state, found->second); risk && !event.accept_loss) {
    return make_error(ErrorCode::kIneligibleReplica,
                      "the earlier table {0} may lack acknowledged rows, because {1}; to bring it back "
                      "anyway, run `strom table undo {0} --id {2} --accept-loss`",
                      table.path, *risk, *event.undoes);
  }
  return found->second;
}

}  // namespace

Result<Plan> plan_switch_table(const State& state, const SwitchTable& event, Timestamp now) {
  const TableState* table = state.find_table(event.path);
  if (table == nullptr || table->id() != event.table)
    return make_error(ErrorCode::kTableNotExist, "table {} was dropped or replaced meanwhile", event.path);
  if (const auto mark = model::mirror_of(table->registration.properties))
    return Error{ErrorCode::kInvalidTable, model::mirror_refusal(table->path, *mark)};
  Plan plan{.in_parts = true};
  DroppedState next = STROM_TRY(event.undoes ? predecessor_entry(state, *table, event)
                                             : successor_entry(state, *table, event, now, plan));
  if (is_lake_table(next.table) || next.table.lake)
    STROM_TRY(check_lake_path_is_free(state, {table->path, table_info(next.table).descriptor()}));
  DroppedState old = STROM_TRY(entry_of(state, *table, event.keep.how, now));
  old.table.registration.refill.seal = 0;
  old.entry.replaced = {event.keep.id, event.next, event.undoes, event.keep.how.rows};
  copy_table_nodes(old, event.keep.how.nodes, plan);
  reserve_replacement_id(state, event.keep.id, plan);
  begin_keeping_tables(state, plan);
  plan.preparations = plan.writes.size();
  // The remaining writes are the decision (REP-1).
  next.entry.is_next = true;
  next.entry.dropped = std::max(next.entry.dropped, old.entry.dropped) + 1;
  next.entry.protected_until = now + kNextTableProtection.count();
  keep_as(state, *table, std::move(old), plan);
  if (const TableState* successor = state.find_table(event.next)) {
    keep_as(state, *successor, std::move(next), plan);
  } else {
    put_entry(std::move(next), plan);
  }
  return plan;
}

std::optional<TableId> next_table(const State& state, const TablePath& path) {
  const auto entries = dropped_named(state, path);
  if (entries.empty() || !entries.front()->entry.is_next || !entries.front()->can_undrop() ||
      state.find_table(path) != nullptr)
    return std::nullopt;
  return entries.front()->entry.id;
}

std::vector<TableId> next_tables(const State& state) {
  std::vector<TableId> tables;
  for (const auto& [id, dropped] : state.dropped) {
    if (dropped.entry.is_next && next_table(state, dropped.entry.path) == id) tables.push_back(id);
  }
  return tables;
}

std::vector<const DroppedState*> predecessors_of(const State& state, const TableState& table) {
  std::vector<const DroppedState*> found;
  std::set<TableId> later{table.id()};
  for (const DroppedState* dropped : dropped_named(state, table.path)) {
    const auto& replaced = dropped->entry.replaced;
    if (!replaced || !later.contains(replaced->successor)) continue;
    later.insert(dropped->entry.id);
    found.push_back(dropped);
  }
  return found;
}

}  // namespace strom::coordinator
