#include "coordinator/replace/rebuild.h"
#include "coordinator/replace/refill.h"
#include "model/lake_lineage.h"
#include "model/mirror.h"

namespace strom::coordinator {

namespace {

// A mirror replays only what the logs have.
const TableState* changed_beside_logs(const State& state, const Event& event) {
  if (const auto* alter = std::get_if<AlterTable>(&event)) return state.find_table(alter->path);
  if (const auto* drop = std::get_if<DropPartition>(&event)) return state.find_table(drop->path);
  if (const auto* refill = std::get_if<DecideRefill>(&event)) return state.find_table(refill->table);
  if (const auto* deletion = std::get_if<DeleteRecords>(&event)) return state.find_table(deletion->table);
  const auto* commit = std::get_if<CommitLakeSnapshot>(&event);
  if (commit == nullptr) return nullptr;
  const model::LakeSnapshotEntry* latest = commit->next.latest();
  const model::PreparedOffsets* prepared =
      latest != nullptr && commit->next.snapshots != commit->previous.snapshots
          ? commit->previous.find_prepared(model::offsets_file_name(latest->tiered_file))
          : nullptr;
  const bool repairs = prepared != nullptr && prepared->is_repair;
  return repairs || commit->next.removal != commit->previous.removal ? state.find_table(commit->table)
                                                                     : nullptr;
}

}  // namespace

bool is_rebuild_successor(const TableState& table) {
  return model::successor_number(table.path.table) &&
         table.registration.properties.contains(model::kMirrorKey);
}

const TableState* rebuild_successor(const State& state, const TablePath& path) {
  const std::string_view prefix = model::kReservedNamePrefix;
  for (auto at = state.tables.lower_bound({path.database, std::string(prefix)});
       at != state.tables.end() && at->first.database == path.database && at->first.table.starts_with(prefix);
       ++at) {
    if (is_rebuild_successor(at->second) && model::public_name(at->first.table) == path.table)
      return &at->second;
  }
  return nullptr;
}

std::optional<DropTable> outdated_successor(const State& state, const Event& event) {
  const TableState* table = changed_beside_logs(state, event);
  const TableState* successor = table != nullptr ? rebuild_successor(state, table->path) : nullptr;
  if (successor == nullptr) return std::nullopt;
  return DropTable{.path = successor->path, .id = successor->id(), .is_successor = true};
}

Result<Plan> plan_seal_table(const State& state, const SealTable& event) {
  const TableState* table = state.find_table(event.table);
  if (table == nullptr) return make_error(ErrorCode::kTableNotExist, "the table was dropped meanwhile");
  Plan plan;
  model::TableRegistration next = table->registration;
  next.refill.seal = event.seal;
  store_refill(state, *table, std::move(next), plan);
  return plan;
}

}  // namespace strom::coordinator
