// The coordinator's decisions about replacements: statements that remove rows of an existing table, and keep
// them until a deadline. Pure. Rationale: docs/decisions/0090-undrop.md. Fluss has no counterpart.
//     partition --drop, or expiry after an ALTER--> kept --deadline, or purge--> gone
//         ^-------------------undo------------------'
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coordinator/plan.h"

namespace strom::coordinator {

inline constexpr std::string_view kNameWasReused =
    "its partition has been created again, and the lake may have rows of both";

// --- plan_keep.cc
// Returns why the table's partitions are never kept, or an empty string.
std::string why_partitions_are_not_kept(const TableState& table);
// Returns the record that keeps the partition after this drop, without that partition.
std::optional<ReplacementState> keeper_of(const State& state, const TableState& table,
                                          const PartitionState& partition, const DropPartition& event,
                                          Timestamp now);
// Returns whether the partition has no acknowledged row that closing its replicas would lose.
bool is_ready_to_keep(const TableState& table, const PartitionState& partition, const PartitionSeal& seal,
                      Timestamp now);
// Adds to `plan` that the partition's replicas are closed, and that `keeper` has it. The caller stores the
// record with put_replacement(), and takes the partition out of its table.
void keep_partition(const State& state, const TableState& table, const PartitionState& partition,
                    ReplacementState& keeper, Timestamp now, Plan& plan);
ReplacementState new_replacement(const State& state, const TableState& table, model::Replacement::Kind kind,
                                 const KeepReplaced& keep);
// Has the record restore the auto-partitioning options in which `after` differs from `before`, and the TTL
// if it holds back retention.
void note_changed_options(const model::Properties& before, const model::Properties& after,
                          model::Replacement& record);
// Returns whether rows of which the log has the only copy expire earlier once the table has these properties.
bool shortens_log_ttl(const TableState& table, const model::Properties& next, bool enforces_ttl);
// Returns why no record keeps the rows that an ALTER expires, or an empty string.
std::string why_expired_rows_are_not_kept(const TableState& table);
// Adds to `plan` a record for the partitions and rows that `altered` expires, if there may be any, and has
// `altered` hold back the retention of those rows.
void keep_old_retention(const State& state, const TableState& table, TableState& altered,
                        const KeepReplaced& keep, Timestamp now, Plan& plan);
// Adds to `plan` that no later replacement gets this ID.
void reserve_replacement_id(const State& state, ReplacementId id, Plan& plan);
void put_replacement(const State& state, ReplacementState replacement, Plan& plan);
// Adds to `plan` that the table's lake may get rows under these partition names, which those that are kept
// lack. The record `except` is left alone.
void note_reused_names(const State& state, TableId table, const std::set<std::string>& names,
                       std::optional<ReplacementId> except, Plan& plan);
// Adds to `plan` that the table's lake loses the rows of the kept partitions in this scope.
void note_replaced_scope(const State& state, const TableState& table, const model::RefillScope& scope,
                         Plan& plan);
void note_lake_repair(const State& state, TableId table, Plan& plan);
// The undo of an earlier refill does without the partition, which is not kept.
void note_expiry(const State& state, TableId table, PartitionId partition, Plan& plan);

// --- plan_release.cc
Plan plan_release_replacements(const State& state, const Settings& settings,
                               const ReleaseReplacements& event);
// Returns whether the event deletes anything of this record.
bool is_released_by(const State& state, const ReplacementState& replacement,
                    const ReleaseReplacements& event);
// Returns whether the deadline has passed, or the table is gone permanently.
bool is_overdue(const State& state, const ReplacementState& replacement, Timestamp now);
// Returns whether the bucket's files must stay, because its table or its partition can come back.
bool is_kept(const State& state, const TableBucket& bucket);

// --- plan_undo.cc
Error no_replacement(const TablePath& path, ReplacementId id);
// Returns why no undo is possible, or an empty string.
std::string why_no_undo(const State& state, const ReplacementState& replacement, Timestamp now);
// Returns the record if the table can undo it now.
Result<const ReplacementState*> find_undoable(const State& state, const TableState& table, ReplacementId id,
                                              Timestamp now);
// Adds to `plan` that a refill's record has no partitions, and ends once its undo has finished.
void mark_undone(const State& state, ReplacementState replacement, Plan& plan);
// Returns why an undo may lose acknowledged rows, as far as the metadata shows it. Its table must exist.
std::optional<std::string> undo_risk(const State& state, const ReplacementState& replacement);
// Returns the table's current partitions that an undo drops.
std::vector<const PartitionState*> displaced_partitions(const TableState& table,
                                                        const ReplacementState& replacement);
// `altered` is the plan that restores the table's options.
Result<Plan> plan_undo(const State& state, const Settings& settings, const TableState& table,
                       const AlterTable& event, Plan altered, Timestamp now);

// Returns the table with these partitions in place of its own.
TableState with_partitions(const TableState& table, std::map<std::string, PartitionState> partitions);

}  // namespace strom::coordinator
