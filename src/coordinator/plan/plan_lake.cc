// Lake tables: registered snapshots, and when an expired partition may be dropped.
#include "coordinator/lake/rules.h"
#include "coordinator/plan.h"
#include "coordinator/replace/plan.h"
#include "model/node_paths.h"

namespace strom::coordinator {

Plan plan_commit_lake_snapshot(const State& state, const CommitLakeSnapshot& event) {
  Plan plan;
  const TableState* table = state.find_table(event.table);
  if (table == nullptr) {
    plan.reply = make_error(ErrorCode::kTableNotExist, "table ID {} does not exist", event.table);
    return plan;
  }
  const model::LakeTableNode current = table->lake.value_or(model::LakeTableNode());
  if (current == event.next) return plan;
  if (event.losses && *event.losses != lake_losses(*table)) {
    plan.reply = make_error(ErrorCode::kInvalidUpdateVersion,
                            "a bucket of table {} accepted a loss during the round", table->path);
    return plan;
  }
  if (current != event.previous) {
    plan.reply = make_error(ErrorCode::kInvalidUpdateVersion,
                            "another lake snapshot of table {} was registered concurrently", table->path);
    return plan;
  }
  plan.writes.push_back(
      metastore::Operation::put(model::node_paths::lake_table(event.table), to_buffer(event.next.to_json())));
  plan.changes.push_back(PutLakeTable{table->path, event.next});
  const std::vector<model::PreparedOffsets>& prepared = event.next.prepared;
  if (event.next.prepared_count != current.prepared_count && !prepared.empty() && prepared.back().is_repair)
    note_lake_repair(state, event.table, plan);
  return plan;
}

bool may_expire(const TableState& table, const PartitionState& partition, const PartitionSeal& seal,
                Timestamp now) {
  if (!is_lake_table(table)) return true;
  for (const auto& [id, bucket] : partition.buckets) {
    const auto sealed = seal.leaders.find({table.id(), partition.registration.partition_id, id});
    if (sealed == seal.leaders.end() || sealed->second != bucket.leadership.leader_epoch) return false;
  }
  return now < seal.valid_until;
}

std::optional<std::string> lake_directory(const Settings& settings, const TableState& table) {
  const model::Properties& properties = table.registration.properties;
  if (!table.lake &&
      !(properties.contains(model::kLakeEnabledKey) && properties.contains(model::kLakeFormatKey)))
    return std::nullopt;
  return settings.remote_data_dir + "/" + model::remote_paths::lake_table_dir(table.path, table.id());
}

}  // namespace strom::coordinator
