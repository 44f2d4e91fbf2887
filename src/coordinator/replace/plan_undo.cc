// An undo is another replacement: it restores the table's options, reattaches the kept partitions, and keeps
// those that they displace.
#include <algorithm>
#include <span>

#include "base/contains.h"
#include "coordinator/auto_partition.h"
#include "coordinator/dropped/plan.h"
#include "coordinator/lake/rules.h"
#include "coordinator/replace/plan.h"
#include "coordinator/replace/refill.h"
#include "model/node_paths.h"

namespace strom::coordinator {

using metastore::Operation;
namespace node_paths = model::node_paths;

namespace {

constexpr size_t kMaxExchangeBytes = 960 << 10;  // ZooKeeper takes a megabyte.
constexpr size_t kBytesPerOperation = 64;

// The kept partitions come back as a dropped table does that has only them.
DroppedState as_dropped_table(const State& state, const TableState& table,
                              const ReplacementState& replacement) {
  return {.entry = {.incomplete = replacement.record.incomplete,
                    .coordinator_epoch = state.epoch,
                    .incarnations = replacement.record.incarnations},
          .table = with_partitions(table, replacement.partitions)};
}

Status check_partitions_fit(const Settings& settings, const TableState& table,
                            const ReplacementState& replacement, Timestamp now) {
  const model::Replacement& record = replacement.record;
  const size_t count = table.partitions.size() + replacement.partitions.size() -
                       displaced_partitions(table, replacement).size();
  if (count > table.partitions.size() && count > static_cast<size_t>(settings.max_partition_num)) {
    return make_error(
        ErrorCode::kPartitionMaxNum,
        "after the undo, table {} would have {} partitions, but max.partition.num is {}; drop some "
        "or raise the limit",
        table.path, count, settings.max_partition_num);
  }
  // A partition that an ALTER has expired would have gone by now in any case.
  if (record.changes_options()) return {};
  const auto expired =
      expired_partitions(with_partitions(table, replacement.partitions), table.registration.properties, now);
  if (expired.empty()) return {};
  return make_error(ErrorCode::kInvalidTable, "partition {} of {} would expire at once; raise {} first",
                    expired.front(), table.path, model::kAutoPartitionNumRetentionKey);
}

Result<const ReplacementState*> checked_replacement(const State& state, const Settings& settings,
                                                    const TableState& table, const Undo& undo,
                                                    Timestamp now) {
  const ReplacementState* found = STROM_TRY(find_undoable(state, table, undo.id, now));
  STROM_TRY(check_partitions_fit(settings, table, *found, now));
  if (const auto risk = undo_risk(state, *found); risk && !undo.accept_loss) {
    return make_error(
        ErrorCode::kIneligibleReplica,
        "a kept partition of {0} may lack acknowledged rows, because {1}; to bring it back anyway, "
        "run `strom table undo {0} --id {2} --accept-loss`",
        table.path, *risk, undo.id);
  }
  return found;
}

// Returns why the old rows of a refill can no longer be put together, or an empty string.
std::string why_cut_is_unusable(const State& state, const TableState& table,
                                const ReplacementState& replacement) {
  const model::Replacement& record = replacement.record;
  const bool had_lake = record.lake != model::Refill::LakeStep::kNone;
  if (is_lake_table(table) != had_lake || (!had_lake && table.lake && table.lake->commit_time > record.time))
    return had_lake ? "the table's lake is disabled" : "the table's lake has been enabled since";
  if (record.scope.swaps_partitions || !replacement.cut) return "";
  for (const auto& [name, bucket] : replacement.cut->buckets) {
    // An expired partition would have gone by now in any case.
    const bool has_expired = !had_lake && name.partition && contains(record.expired, *name.partition);
    if (!has_expired && !state.find_bucket(name))
      return "one of its partitions has been dropped or overwritten since";
  }
  return losses_in(state, *replacement.cut) == record.losses ? "" : "a bucket has accepted a loss since";
}

// Returns the undo's own record. Its partitions count only once the table's nodes no longer name them.
ReplacementState keep_displaced(const State& state, const TableState& table, const ReplacementState& undone,
                                const Undo& undo, Timestamp now, Plan& plan) {
  ReplacementState keeper = new_replacement(state, table, undone.record.kind, undo.keep);
  model::Replacement& record = keeper.record;
  record.undoes = undone.record.id;
  // The undo can shorten the TTL too, so the table's hold on retention stays as it is.
  record.held_ttl = undone.record.held_ttl;
  const model::Properties& options = table.registration.properties;
  note_changed_options(options, undone.record.restored(options), record);
  // Under its options, the reattached partitions expire again.
  if (!undone.record.changes_options() && !record.is_refill()) {
    for (const auto& [name, partition] : undone.partitions) record.added.push_back(name);
  }
  for (const PartitionState* partition : displaced_partitions(table, undone)) {
    keep_partition(state, table, *partition, keeper, now, plan);
    if (undone.partitions.contains(partition->name) && !record.is_refill())
      record.lake_conflict = kNameWasReused;
  }
  return keeper;
}

// The undone record counts as spent from this commit on, so nothing could finish half an exchange (REP-2).
Result<Plan> in_one_commit(const TableState& table, Plan plan) {
  size_t bytes = 0;
  for (const Operation& write : std::span(plan.writes).subspan(plan.preparations))
    bytes += write.path.size() + write.data.size() + kBytesPerOperation;
  if (bytes > kMaxExchangeBytes) {
    return make_error(ErrorCode::kInvalidTable,
                      "the undo of {} needs {} bytes of metadata for its partitions, but the limit is {}; "
                      "drop the partitions that were created since, or restore a backup",
                      table.path, bytes, kMaxExchangeBytes);
  }
  plan.ends_at_once = true;
  return plan;
}

}  // namespace

Error no_replacement(const TablePath& path, ReplacementId id) {
  return make_error(ErrorCode::kInvalidTable,
                    "table {0} has no replacement {1}; it has expired, was undone or purged, or preceded a "
                    "CREATE OR REPLACE or rebuild, which must be undone first. `strom table undo {0} --list` "
                    "shows those that are kept",
                    path, id);
}

std::string why_no_undo(const State& state, const ReplacementState& replacement, Timestamp now) {
  const model::Replacement& record = replacement.record;
  const TableState* table = state.find_table(record.table);
  if (table == nullptr) return "its table is dropped";
  if (!record.obstacle.empty()) return record.obstacle;
  if (now >= record.expires && !is_in_use(state, record)) return "its deadline has passed";
  const auto is_lost = [](const auto& kept) { return kept.second.buckets.empty(); };
  if (was_neglected(state, record) || std::ranges::any_of(replacement.partitions, is_lost))
    return "a restore or an older release has run since, which does not keep partitions";
  if (std::string reason = why_partitions_are_not_kept(*table); !reason.empty()) return reason;
  if (record.is_refill()) {
    if (std::string reason = why_no_refill(*table); !reason.empty()) return reason;
    if (std::string reason = why_cut_is_unusable(state, *table, replacement); !reason.empty()) return reason;
  }
  return is_lake_table(*table) || table->lake ? record.lake_conflict : "";
}

Result<const ReplacementState*> find_undoable(const State& state, const TableState& table, ReplacementId id,
                                              Timestamp now) {
  const auto found = state.replacements.find(id);
  if (found == state.replacements.end() || found->second.record.table != table.id() ||
      found->second.record.is_undone)
    return no_replacement(table.path, id);
  if (const std::string reason = why_no_undo(state, found->second, now); !reason.empty()) {
    return make_error(ErrorCode::kInvalidTable, "replacement {} of table {} cannot be undone, because {}", id,
                      table.path, reason);
  }
  STROM_TRY(check_refill_turn(table, id));
  return &found->second;
}

void mark_undone(const State& state, ReplacementState replacement, Plan& plan) {
  if (!std::exchange(replacement.partitions, {}).empty())
    plan.removals.push_back(
        Operation::remove_tree(node_paths::replacement(replacement.record.id) + "/partitions"));
  replacement.record.is_undone = true;
  replacement.record.obstacle = "it was undone";
  replacement.record.expires = Timestamp(0);
  put_replacement(state, std::move(replacement), plan);
}

std::optional<std::string> undo_risk(const State& state, const ReplacementState& replacement) {
  const TableState* table = state.find_table(replacement.record.table);
  STROM_CHECK(table != nullptr, "the table of replacement {} is dropped", replacement.record.id);
  return undrop_risk(state, as_dropped_table(state, *table, replacement));
}

std::vector<const PartitionState*> displaced_partitions(const TableState& table,
                                                        const ReplacementState& replacement) {
  std::vector<const PartitionState*> displaced;
  for (const auto& [name, partition] : table.partitions) {
    const model::Replacement& record = replacement.record;
    if (replacement.partitions.contains(name) || contains(record.added, name) ||
        (record.scope.swaps_partitions && record.scope.covers(table.registration.partition_keys, name)))
      displaced.push_back(&partition);
  }
  return displaced;
}

Result<Plan> plan_undo(const State& state, const Settings& settings, const TableState& table,
                       const AlterTable& event, Plan altered, Timestamp now) {
  const Undo& undo = *event.undo;
  const ReplacementState& undone = *STROM_TRY(checked_replacement(state, settings, table, undo, now));
  if (std::holds_alternative<LakeDdl>(altered.answer)) return altered;
  const TableState attached = STROM_TRY(undropped_table(
      state, settings, as_dropped_table(state, table, undone), static_cast<uint64_t>(undo.keep.id.value)));
  Plan plan{.in_parts = true, .changes = std::move(altered.changes), .sends = std::move(altered.sends)};
  Announcement news;
  for (const auto& [name, partition] : attached.partitions)
    store_buckets(state, attached, &partition, news, plan);
  ReplacementState keeper = keep_displaced(state, table, undone, undo, now, plan);
  plan.preparations = plan.writes.size();

  const auto displaced = keeper.partitions;
  const bool refills = undone.record.is_refill();
  const auto refill = refills ? next_refill(state, table, undone.record.scope, &undone.record, keeper.record)
                              : model::Refill();
  put_replacement(state, std::move(keeper), plan);
  if (refills) {
    mark_undone(state, undone, plan);
    store_refill(state, table, at_step(table, refill, model::Refill::Step::kDecided, now), plan);
  }
  std::ranges::move(altered.writes, std::back_inserter(plan.writes));
  if (table.lake && undo_risk(state, undone)) {
    const model::LakeTableNode node = lake_node_after_loss(table);
    plan.writes.push_back(Operation::put(node_paths::lake_table(table.id()), to_buffer(node.to_json())));
    plan.changes.emplace_back(PutLakeTable{table.path, node});
  }
  std::set<std::string> names;
  for (const auto& [name, partition] : attached.partitions) names.insert(name);
  if (refills) {
    note_replaced_scope(state, table, undone.record.scope, plan);
  } else {
    note_reused_names(state, table.id(), names, undo.id, plan);
  }
  for (const auto& [name, partition] : displaced) {
    if (!names.contains(name))
      plan.writes.push_back(Operation::remove_tree(node_paths::partition(table.path, name)));
    plan.changes.emplace_back(ErasePartition{table.path, name});
    news.update.dropped_partitions.push_back({table.id(), name, partition.registration.partition_id});
  }
  for (const auto& [name, partition] : attached.partitions) {
    plan.writes.push_back(
        Operation::put(node_paths::partition(table.path, name), to_buffer(partition.registration.to_json())));
    plan.changes.emplace_back(PutPartition{table.path, partition});
  }
  each_bucket_of(attached, [&](const TableBucket& name, const BucketState& bucket) {
    for (const ServerId server : bucket.replicas) {
      if (state.failures.contains({server, name})) plan.changes.emplace_back(EraseFailure{{server, name}});
    }
  });
  announce(state, std::move(news), plan);
  if (refills) return in_one_commit(table, std::move(plan));
  // An empty record is none, so its other nodes can go in several steps.
  plan.writes.push_back(Operation::put(node_paths::replacement(undo.id), {}));
  plan.removals.push_back(Operation::remove_tree(node_paths::replacement(undo.id)));
  plan.changes.emplace_back(EraseReplacement{undo.id});
  return plan;
}

}  // namespace strom::coordinator
