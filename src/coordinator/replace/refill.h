// The coordinator's decisions about refills (model/refill.h), which replace a table's rows under its own ID.
// Pure. Rationale: docs/decisions/0121-refills.md. Fluss has no counterpart.
#pragma once

#include <functional>
#include <string>

#include "coordinator/plan.h"

namespace strom::coordinator {

// --- plan_refill.cc
// Returns why the servers cannot replace rows of this table, or an empty string.
std::string why_no_refill(const TableState& table);
// Returns the scope of a statement that names these partitions, or none.
model::RefillScope refill_scope(const TableState& table, model::PartitionSpec partitions);
Result<Plan> plan_begin_refill(const State& state, const Settings& settings, const BeginRefill& event,
                               const Input& input);
Result<Plan> plan_decide_refill(const State& state, const Settings& settings, const DecideRefill& event,
                                Timestamp now);
// Fails while the table's refill is unfinished, unless the next one can cancel it by undoing `undone`.
Status check_refill_turn(const TableState& table, std::optional<ReplacementId> undone);
// Fails while the lake table is being switched, unless the refill's commit would have all rows of a new one.
Status check_lake_turn(const TableState& table, const model::RefillScope& scope);
// Returns whether the table's refill has changed no row yet.
bool can_cancel(const State& state, const TableState& table);
// Returns whether only the lake commit of the table's refill is left, and that of one with this scope can
// replace it.
bool can_supersede(const TableState& table, const model::RefillScope& scope);
// Returns the table's refill after a decision, and completes the decision's record. `undone` may be null.
model::Refill next_refill(const State& state, const TableState& table, const model::RefillScope& scope,
                          const model::Replacement* undone, model::Replacement& record);
bool is_refill_successor(const TableState& table);
// Fails if a bucket of the successor has accepted a loss.
Status check_has_no_loss(const TableState& successor);
// Returns the bucket count of a partition that the table is about to get.
int32_t new_partition_buckets(const State& state, const TableState& table, const std::string& name);

// --- plan_refill_steps.cc
Result<Plan> plan_advance_refill(const State& state, const AdvanceRefill& event, Timestamp now);
// Adds to `plan` that the table has this registration. It follows the plan's changes of records, from which
// it derives what retention must hold back.
void store_refill(const State& state, const TableState& table, model::TableRegistration next, Plan& plan);
// Returns `refill` with the holds that the table's records and its rebuild need after `plan`.
model::Refill with_holds(const State& state, TableId table, model::Refill refill, const Plan& plan = {});
// Returns the registration with another step.
model::TableRegistration at_step(const TableState& table, model::Refill refill, model::Refill::Step step,
                                 Timestamp now);
// Returns whether the unfinished refill of a table needs the record.
bool is_in_use(const State& state, const model::Replacement& record);
// Returns a number that changes when one of the cut's buckets accepts a loss.
int64_t losses_in(const State& state, const model::RefillCut& cut);
// Calls `visit` for each bucket in the scope.
void each_bucket_in(const TableState& table, const model::RefillScope& scope,
                    const std::function<void(const TableBucket&, const BucketPlace&)>& visit);

// --- refill_guard.cc
// Returns whether the event would change a table whose buckets are being refilled, or whose lake table is
// being switched.
bool awaits_refill(const State& state, const Event& event);
// Refuses such an event, and every change of a successor but a new partition.
Status check_refill_guard(const State& state, const Event& event);

}  // namespace strom::coordinator
