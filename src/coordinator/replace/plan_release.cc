// The end of a replacement's record, and what must stay until then.
#include <algorithm>

#include "base/contains.h"
#include "coordinator/dropped/plan.h"
#include "coordinator/replace/plan.h"
#include "coordinator/replace/refill.h"
#include "model/node_paths.h"
#include "model/remote_log_paths.h"
#include "model/remote_paths.h"

namespace strom::coordinator {

using metastore::Operation;
namespace node_paths = model::node_paths;

namespace {

// The table may be gone, so the record alone says where the files are.
void delete_kept_partition(const State& state, const Settings& settings, const model::Replacement& record,
                           const PartitionState& partition, Plan& plan) {
  const PartitionId id = partition.registration.partition_id;
  const PhysicalTablePath path{record.path, partition.name};
  const TableState table{.path = record.path, .registration = {.table_id = record.table}};
  model::TableGarbage garbage{record.table, id, remote_log_directories(settings, table, &partition)};
  const std::string& usual = settings.remote_data_dir;
  for (const std::string& root : std::set{usual, partition.registration.remote_data_dir.value_or(usual)}) {
    if (record.has_primary_key)
      garbage.directories.push_back(root + "/" +
                                    model::remote_paths::kv_partition_dir(path, record.table, id));
    // A restore or an older release has removed the nodes that name its remote logs.
    if (partition.buckets.empty())
      garbage.directories.push_back(root + "/" + model::remote_paths::log_table_dir(path, record.table, id));
  }
  if (!partition.buckets.empty()) begin_deletion(state, record.table, id, partition.buckets, plan);
  if (!garbage.directories.empty()) add_garbage(std::move(garbage), plan);
}

// The record expires first, so that a release that is interrupted is repeated, and no undo comes between.
void release_record(const State& state, const Settings& settings, const ReplacementState& replacement,
                    Plan& plan) {
  model::Replacement record = replacement.record;
  record.expires = Timestamp(0);
  plan.writes.push_back(Operation::put(node_paths::replacement(record.id), to_buffer(record.to_json())));
  for (const auto& [name, partition] : replacement.partitions)
    delete_kept_partition(state, settings, record, partition, plan);
  plan.removals.push_back(Operation::remove_tree(node_paths::replacement(record.id)));
  plan.changes.emplace_back(EraseReplacement{record.id});
}

void release_partition(const State& state, const Settings& settings, const ReplacementState& replacement,
                       const std::string& name, Plan& plan) {
  ReplacementState rest = replacement;
  rest.partitions.erase(name);
  std::erase(rest.record.added, name);
  if (rest.partitions.empty() && rest.record.added.empty() && !rest.record.changes_options())
    return release_record(state, settings, replacement, plan);
  if (const auto kept = replacement.partitions.find(name); kept != replacement.partitions.end()) {
    plan.writes.push_back(Operation::remove_tree(node_paths::kept_partition(rest.record.id, name)));
    delete_kept_partition(state, settings, rest.record, kept->second, plan);
    rest.record.rows = rest.record.local_bytes = -1;
  }
  put_replacement(state, std::move(rest), plan);
}

}  // namespace

bool is_released_by(const State& state, const ReplacementState& replacement,
                    const ReleaseReplacements& event) {
  const model::Replacement& record = replacement.record;
  if (record.table != event.table || (event.id && record.id != *event.id)) return false;
  if (const TableState* table = state.find_table(event.table);
      table != nullptr && event.partition && record.is_refill())
    return record.scope.covers(table->registration.partition_keys, *event.partition);
  return !event.partition || replacement.partitions.contains(*event.partition) ||
         contains(record.added, *event.partition);
}

Plan plan_release_replacements(const State& state, const Settings& settings,
                               const ReleaseReplacements& event) {
  Plan plan{.in_parts = true};
  for (const auto& [id, replacement] : state.replacements) {
    if (!is_released_by(state, replacement, event)) continue;
    if (is_in_use(state, replacement.record)) {
      ReplacementState doomed = replacement;
      doomed.record.obstacle = "it was purged";
      doomed.record.expires = Timestamp(0);
      put_replacement(state, std::move(doomed), plan);
    } else if (event.partition && !replacement.record.is_refill()) {
      release_partition(state, settings, replacement, *event.partition, plan);
    } else {
      release_record(state, settings, replacement, plan);
    }
  }
  if (const TableState* table = state.find_table(event.table))
    store_refill(state, *table, table->registration, plan);
  return plan;
}

bool is_overdue(const State& state, const ReplacementState& replacement, Timestamp now) {
  const model::Replacement& record = replacement.record;
  return (now >= record.expires && !is_in_use(state, record)) ||
         (state.find_table(record.table) == nullptr && !is_kept(state, record.table));
}

bool is_kept(const State& state, const TableBucket& bucket) {
  const auto keeps = [&](const auto& entry) {
    return entry.second.record.table == bucket.table &&
           std::ranges::any_of(entry.second.partitions, [&](const auto& kept) {
             return kept.second.registration.partition_id == bucket.partition;
           });
  };
  return is_kept(state, bucket.table) || std::ranges::any_of(state.replacements, keeps);
}

}  // namespace strom::coordinator
