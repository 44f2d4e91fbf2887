// A refill up to its decision.
#include <algorithm>

#include "coordinator/lake/historical.h"
#include "coordinator/lake/rules.h"
#include "coordinator/replace/plan.h"
#include "coordinator/replace/refill.h"
#include "model/mirror.h"
#include "model/node_paths.h"
#include "model/source_names.h"

namespace strom::coordinator {

using model::Refill;

namespace {

Result<const TableState*> refilled_table(const State& state, TableId id, model::SchemaId schema) {
  const TableState* table = state.find_table(id);
  if (table == nullptr) return make_error(ErrorCode::kTableNotExist, "the table was dropped meanwhile");
  if (table->schema_id != schema)
    return make_error(ErrorCode::kInvalidTable,
                      "table {} was altered during the statement, and its columns have changed", table->path);
  if (const std::string reason = why_no_refill(*table); !reason.empty())
    return make_error(ErrorCode::kInvalidTable, "cannot replace the rows of {}, because {}", table->path,
                      reason);
  return table;
}

// The successor's buckets are copied one to one.
Status check_successor(const Settings& settings, const TableState& table, const TableState& successor,
                       const model::RefillScope& scope) {
  STROM_TRY(check_has_no_loss(successor));
  size_t partitions = table.partitions.size();
  for (const auto& [name, partition] : table.partitions) {
    if (!scope.partitions.entries.empty() && scope.covers(table.registration.partition_keys, name))
      --partitions;
  }
  bool fits = successor.registration.bucket_count == table.registration.bucket_count;
  for (const auto& [name, partition] : successor.partitions) {
    if (!scope.covers(table.registration.partition_keys, name)) {
      return make_error(ErrorCode::kPartitionSpecInvalid, "a row belongs to partition {}, expected {}", name,
                        scope.partitions.to_string());
    }
    const auto old = table.partitions.find(name);
    const bool stays = !scope.swaps_partitions && old != table.partitions.end();
    if (old == table.partitions.end() || !scope.partitions.entries.empty()) ++partitions;
    fits = fits && std::cmp_equal(partition.buckets.size(),
                                  stays ? std::ssize(old->second.buckets) : table.registration.bucket_count);
  }
  if (!fits)
    return make_error(ErrorCode::kInvalidTable, "table {} was rescaled during the statement", table.path);
  if (partitions <= std::max(table.partitions.size(), static_cast<size_t>(settings.max_partition_num)))
    return {};
  return make_error(
      ErrorCode::kPartitionMaxNum,
      "table {} would have {} partitions, but the limit is {} (max.partition.num); drop some or "
      "raise the limit",
      table.path, partitions, settings.max_partition_num);
}

// An offline bucket would stall the refill, while queries and DDL wait for it.
Status check_has_leaders(const State& state, const TableState& table) {
  Status led;
  each_bucket_in(table, {}, [&](const TableBucket& name, const BucketPlace& place) {
    const ServerId leader = place.bucket->leadership.leader;
    if (!state.is_reachable(leader) || !state.serves(leader, name))
      led = make_error(ErrorCode::kLeaderNotAvailable, "bucket {} of {} has no leader", name.bucket,
                       place.path());
  });
  return led;
}

// Nothing has changed before the cut.
Plan cancel_refill(const State& state, const TableState& table, ReplacementId undo, Timestamp now) {
  Plan plan;
  Refill refill = table.registration.refill;
  if (const auto found = state.replacements.find(refill.id); found != state.replacements.end())
    mark_undone(state, found->second, plan);
  ++refill.count;
  refill.undoes = std::exchange(refill.id, undo);
  refill.cancels = true;
  store_refill(state, table, at_step(table, refill, Refill::Step::kDone, now), plan);
  return plan;
}

Result<Plan> plan_refill_undo(const State& state, const TableState& table, const DecideRefill& event,
                              Timestamp now) {
  const Refill& running = table.registration.refill;
  // The cancellation of an undo would give up the rows that it was to bring back.
  if (running.id == event.undoes && can_cancel(state, table) && (event.is_forced || !running.undoes))
    return cancel_refill(state, table, event.keep.id, now);
  const ReplacementState& undone = *STROM_TRY(find_undoable(state, table, *event.undoes, now));
  if (!undone.record.is_refill() || undone.record.scope.swaps_partitions)
    return no_replacement(table.path, *event.undoes);
  STROM_TRY(check_has_leaders(state, table));
  Plan plan;
  ReplacementState own = new_replacement(state, table, undone.record.kind, event.keep);
  const Refill refill = next_refill(state, table, undone.record.scope, &undone.record, own.record);
  put_replacement(state, std::move(own), plan);
  mark_undone(state, undone, plan);
  store_refill(state, table, at_step(table, refill, Refill::Step::kDecided, now), plan);
  return plan;
}

}  // namespace

std::string why_no_refill(const TableState& table) {
  const model::TableRegistration& registration = table.registration;
  if (table.path.database == model::kSystemDatabase || model::successor_number(table.path.table))
    return "it is internal";
  if (registration.properties.contains(model::kKafkaTopicKey)) return "it is a topic";
  if (registration.properties.contains(model::kMirrorKey) || table_info(table).options.ingest_read_only ||
      registration.custom_properties.contains(model::kSourceNameKey))
    return "a pipeline keeps it in sync";
  if (has_historical_partition(table)) return "it has a historical partition";
  if (!table.schema.auto_increment_columns().empty()) return "it has an auto-increment column";
  if (registration.refill.count >= model::kMaxRefills - 1)
    return fmt::format("it has reached the limit of {} overwrites", model::kMaxRefills - 1);
  return "";
}

model::RefillScope refill_scope(const TableState& table, model::PartitionSpec partitions) {
  const bool swaps =
      table.is_partitioned() && (!partitions.entries.empty() || !table.schema.has_primary_key());
  return {std::move(partitions), swaps};
}

Result<Plan> plan_begin_refill(const State& state, const Settings& settings, const BeginRefill& event,
                               const Input& input) {
  Plan plan{.in_parts = true};
  reserve_replacement_id(state, event.id, plan);
  if (event.is_switch) return plan;
  const TableState& table = *STROM_TRY(refilled_table(state, event.table, event.schema));
  if (table.registration.refill.step == Refill::Step::kLost) return model::lost_refill_error(table.path);
  if (!event.with_rows) return plan;
  TableState successor{model::successor_path(table.path, event.id.value),
                       table.registration,
                       model::SchemaId(1),
                       table.schema,
                       {},
                       {}};
  model::TableRegistration& own = successor.registration;
  own.table_id = TableId(state.next_table_id);
  own.properties = model::successor_properties(std::move(own.properties));
  own.custom_properties = {};
  own.custom_properties.set(model::kSuccessorKeepsBucketsKey,
                            event.scope.swaps_partitions ? "false" : "true");
  own.created = own.modified = input.now;
  own.purged = model::kNoTimestamp;
  own.refill = {};
  own.remote_data_dir =
      table.is_partitioned() ? settings.remote_data_dir : take_remote_dir(state, settings, plan);
  const auto assignment = STROM_TRY(assign_new_table(state, settings, own, {}, input.random));
  publish_new_table(state, std::move(successor), assignment, plan);
  return plan;
}

bool is_refill_successor(const TableState& table) {
  return model::successor_number(table.path.table) &&
         table.registration.custom_properties.contains(model::kSuccessorKeepsBucketsKey);
}

Status check_has_no_loss(const TableState& successor) {
  bool has_lost = false;
  each_bucket_in(successor, {}, [&](const TableBucket&, const BucketPlace& place) {
    has_lost = has_lost || place.bucket->leadership.loss_epoch >= LeaderEpoch(0);
  });
  if (!has_lost) return {};
  return make_error(ErrorCode::kInvalidTable, "a server may have lost some of the new rows of {}",
                    model::public_path(successor.path));
}

int32_t new_partition_buckets(const State& state, const TableState& table, const std::string& name) {
  const bool keeps_buckets = is_refill_successor(table) && *table.registration.custom_properties.find(
                                                               model::kSuccessorKeepsBucketsKey) == "true";
  const TableState* target = keeps_buckets ? state.find_table(model::public_path(table.path)) : nullptr;
  if (target == nullptr || !target->partitions.contains(name)) return table.registration.bucket_count;
  return static_cast<int32_t>(target->partitions.at(name).buckets.size());
}

Status check_refill_turn(const TableState& table, std::optional<ReplacementId> undone) {
  const Refill& refill = table.registration.refill;
  if (refill.step == Refill::Step::kLost) return model::lost_refill_error(table.path);
  if (!refill.is_active() || (refill.id == undone && refill.step != Refill::Step::kDecided)) return {};
  return make_error(ErrorCode::kRequestTimeOut,
                    "the servers are still carrying out replacement {} of table {}", refill.id, table.path);
}

Status check_lake_turn(const TableState& table, const model::RefillScope& scope) {
  if (!is_lake_table(table) || !awaits_lake_name(table) ||
      (table.lake->is_unpublished() && scope.partitions.entries.empty()))
    return {};
  return make_error(ErrorCode::kRequestTimeOut, "the lake table of {} is being switched", table.path);
}

bool can_cancel(const State& state, const TableState& table) {
  const Refill& refill = table.registration.refill;
  if (refill.step != Refill::Step::kDecided || refill.cancels) return false;
  const auto own = state.replacements.find(refill.id);
  return !refill.scope.swaps_partitions ||
         (!refill.undoes && own != state.replacements.end() && own->second.partitions.empty());
}

bool can_supersede(const TableState& table, const model::RefillScope& scope) {
  const Refill& refill = table.registration.refill;
  return refill.step == Refill::Step::kFilled &&
         (scope.partitions.entries.empty() || scope.partitions == refill.scope.partitions);
}

Refill next_refill(const State& state, const TableState& table, const model::RefillScope& scope,
                   const model::Replacement* undone, model::Replacement& record) {
  using enum Refill::LakeStep;
  const Refill& last = table.registration.refill;
  Refill refill{.count = last.count + 1,
                .time = last.time,
                .id = record.id,
                .scope = scope,
                .cancels = last.is_active(),
                .first_new_partition = PartitionId(state.next_partition_id),
                .swapped = last.swapped,
                .hides_expired = last.hides_expired,
                .periods = last.periods};
  if (undone != nullptr) record.undoes = refill.undoes = undone->id;
  // Only its lake commit shows whether the changelog of the undone refill accounts for all rows.
  if (is_lake_table(table))
    refill.lake = undone != nullptr && (undone->lake != kChanges || last.is_active()) ? kRestore : kRewrite;
  // An undo reverses the changelog, so a write between its batches would be lost or leave a gap.
  refill.is_exclusive =
      table.schema.has_primary_key() && !scope.swaps_partitions &&
      (undone != nullptr || table_info(table).options.changelog_image == model::ChangelogImage::kWal);
  if (refill.cancels) record.obstacle = "the replacement before it was unfinished";
  record.count = refill.count;
  record.scope = scope;
  record.lake = refill.lake;
  return refill;
}

Result<Plan> plan_decide_refill(const State& state, const Settings& settings, const DecideRefill& event,
                                Timestamp now) {
  // Two requests for one decision may have been prepared at once.
  if (state.replacements.contains(event.keep.id)) return Plan();
  const TableState& table = *STROM_TRY(refilled_table(state, event.table, event.schema));
  if (event.undoes) return plan_refill_undo(state, table, event, now);
  STROM_TRY(check_lake_turn(table, event.scope));
  if (!event.is_forced || !can_supersede(table, event.scope))
    STROM_TRY(check_refill_turn(table, std::nullopt));
  if (event.successor) {
    const TableState* successor = state.find_table(*event.successor);
    if (successor == nullptr || !is_refill_successor(*successor))
      return make_error(ErrorCode::kInvalidTable, "the new rows of {} are gone", table.path);
    STROM_TRY(check_successor(settings, table, *successor, event.scope));
  }
  if (!event.scope.swaps_partitions) STROM_TRY(check_has_leaders(state, table));
  Plan plan;
  using enum model::Replacement::Kind;
  ReplacementState own = new_replacement(state, table, event.successor ? kOverwrite : kTruncate, event.keep);
  Refill refill = next_refill(state, table, event.scope, nullptr, own.record);
  refill.successor = event.successor;
  refill.successor_records = event.successor_records;
  put_replacement(state, std::move(own), plan);
  // No lake commit will show whether the changelog of the superseded refill accounts for all rows.
  if (const auto last = state.replacements.find(table.registration.refill.id);
      refill.cancels && last != state.replacements.end() &&
      last->second.record.lake == Refill::LakeStep::kChanges) {
    ReplacementState superseded = last->second;
    superseded.record.lake = Refill::LakeStep::kRewrite;
    put_replacement(state, std::move(superseded), plan);
  }
  // The lake is about to lose the tiered rows of the partitions that earlier records keep.
  note_replaced_scope(state, table, event.scope, plan);
  store_refill(state, table, at_step(table, refill, Refill::Step::kDecided, now), plan);
  return plan;
}

}  // namespace strom::coordinator
