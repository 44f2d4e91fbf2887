// The part of Replacements that undoes one. As in an undrop, the partitions are attached first, and dropped
// again if a bucket has lost rows.
#include <algorithm>

#include "base/logging.h"
#include "coordinator/lake/lake.h"
#include "coordinator/lake/rules.h"
#include "coordinator/rebalance/resize.h"
#include "coordinator/replace/plan.h"
#include "coordinator/replace/switch.h"
#include "server/coordinator/attached_buckets.h"
#include "server/coordinator/replacements.h"

namespace strom::server {

using async::Task;
using coordinator::ReplacementState;
using model::ReplacementId;

namespace {

const ReplacementState* find_replacement(const coordinator::State& state, ReplacementId id) {
  const auto found = state.replacements.find(id);
  return found == state.replacements.end() ? nullptr : &found->second;
}

// An undo keeps what it displaces, even if strom.drop.keep-time has become zero.
coordinator::KeepReplaced keep_until(coordinator::KeepReplaced keep, model::Timestamp earliest) {
  keep.how.expires = std::max(keep.how.expires, earliest);
  return keep;
}

coordinator::AlterTable undo_event(const model::Replacement& record, const coordinator::Undo& undo) {
  return {.path = record.path, .set = record.old_options, .reset = record.new_options, .undo = undo};
}

}  // namespace

// The record exists at the call.
Task<Status> Replacements::submit_undo(coordinator::Undo undo, Tiering tiering, std::string client) {
  const ReplacementState& undone = coordinator_.state().replacements.at(undo.id);
  const model::Replacement record = undone.record;
  STROM_CO_TRY(coordinator_.check(undo_event(record, undo)));
  const coordinator::TableState& table = *coordinator_.state().find_table(record.table);
  // A repair lists the partitions once, and would register no offsets or outdated ones for these.
  if (const auto lake = lake_.overview(record.path);
      lake.ok() && tiering == Tiering::kRequired &&
      lake->tables.at(0).tiering.paused_until > scope_.loop().now()) {
    co_return make_error(ErrorCode::kInvalidTable,
                         "the tiering of {} is paused for a repair or a restore; retry when that has ended",
                         record.path);
  }
  std::set<model::PartitionId> displaced;
  for (const coordinator::PartitionState* partition : coordinator::displaced_partitions(table, undone))
    displaced.insert(partition->registration.partition_id);
  DropPreparation preparation = prepare(record.table, displaced);
  Status done;
  // Queries would otherwise read outdated rows of the displaced partitions from the lake.
  if (coordinator::is_lake_table(table) && record.has_primary_key && !record.is_refill() &&
      tiering == Tiering::kRequired) {
    for (const model::PartitionId partition : displaced) {
      if (done.ok()) done = co_await tier_to_end(record.path, partition, preparation);
    }
    if (!done.ok()) done = in_context(done.error(), "failed to tier the partitions that the undo drops");
  }
  if (done.ok() && !displaced.empty()) co_await preparation.run(undo.keep.how);
  if (done.ok()) done = co_await lake_.submit_ddl(undo_event(record, undo), std::move(client));
  if (!done.ok()) co_await preparation.undo();
  co_return done;
}

// The client then waits for the refill.
Task<Result<proto::UndoReplacementResponse>> Replacements::undo_refill(coordinator::DecideRefill event,
                                                                       std::string client) {
  const ReplacementId id = event.keep.id;
  co_await measure_log(event.table, event.keep);
  STROM_CO_TRY(co_await coordinator_.submit(std::move(event), std::move(client)));
  proto::UndoReplacementResponse response;
  if (Removed own = find(id)) *response.mutable_undo() = *std::move(own);
  co_return response;
}

Task<Result<std::optional<proto::UndoReplacementResponse>>> Replacements::undo_switch(model::TablePath path,
                                                                                      ReplacementId id,
                                                                                      bool accept_loss,
                                                                                      std::string client) {
  std::optional<proto::UndoReplacementResponse> response;
  const coordinator::TableState* table = coordinator_.state().find_table(path);
  if (table == nullptr) co_return response;
  const auto predecessors = coordinator::predecessors_of(coordinator_.state(), *table);
  if (!predecessors.empty() && predecessors.front()->entry.replaced->undoes == id) {  // It is a repetition.
    *response.emplace().mutable_undo() = describe(*predecessors.front());
    co_return response;
  }
  const auto undone =
      std::ranges::find(predecessors, id, [](const auto* one) { return one->entry.replaced->id; });
  if (undone == predecessors.end()) co_return response;
  const coordinator::SwitchTable event{
      path, table->id(), (*undone)->entry.id, keep_until(begin_keeping(), (*undone)->entry.deadline()),
      id,   accept_loss};
  const UndropOutcome outcome = STROM_CO_TRY(
      co_await dropped_.switch_back(event, [this] { return begin_keeping().id; }, std::move(client)));
  response.emplace().set_leaderless_buckets(outcome.leaderless_buckets);
  response->set_may_lack_rows(outcome.may_lack_rows);
  if (Removed own = find_switch(path, event.keep.id)) *response->mutable_undo() = *std::move(own);
  co_return response;
}

Task<Result<proto::UndoReplacementResponse>> Replacements::undo(model::TablePath path, ReplacementId id,
                                                                bool accept_loss, std::string client) {
  STROM_CO_TRY(co_await coordinator_.until_leads());
  if (auto switched = STROM_CO_TRY(co_await undo_switch(path, id, accept_loss, client)))
    co_return *std::move(switched);
  const coordinator::State& state = coordinator_.state();
  // Queries wait until a worker has restored the lake.
  const coordinator::TableState* table = state.find_table(path);
  if (const ReplacementState* found = find_replacement(state, id);
      table != nullptr && found != nullptr && found->record.is_refill() &&
      !table->registration.refill.is_active() && coordinator::is_lake_table(*table)) {
    STROM_CO_TRY(co_await lake_.check_removal(path, table->id(), table->schema_id));
    table = state.find_table(path);
  }
  if (table == nullptr) co_return make_error(ErrorCode::kTableNotExist, "table {} does not exist", path);
  const ReplacementState* undone = find_replacement(state, id);
  if (undone == nullptr || undone->record.table != table->id() || undone->record.is_undone) {
    // An undo that cancels a refill before its cut has no record.
    if (const model::Refill& refill = table->registration.refill;
        refill.undoes == id && refill.cancels && !refill.is_active())
      co_return proto::UndoReplacementResponse();
    // The request is a repetition only while that undo is the table's latest change.
    auto earlier = state.replacements.end();
    for (auto at = state.replacements.begin(); at != state.replacements.end(); ++at) {
      if (at->second.record.table == table->id()) earlier = at;
    }
    if (earlier == state.replacements.end() || earlier->second.record.undoes != id)
      co_return coordinator::no_replacement(path, id);
    proto::UndoReplacementResponse repeated;
    *repeated.mutable_undo() = describe(earlier->second);
    repeated.set_leaderless_buckets(survey_buckets(coordinator_, *table).leaderless());
    co_return repeated;
  }
  const model::TableId table_id = table->id();
  if (undone->record.is_refill() && !undone->record.scope.swaps_partitions)
    co_return co_await undo_refill({.table = table_id,
                                    .schema = table->schema_id,
                                    .keep = keep_until(begin_keeping(), undone->record.expires),
                                    .undoes = id},
                                   std::move(client));
  const bool is_risky = coordinator::undo_risk(state, *undone).has_value();
  std::set<model::PartitionId> partitions;
  for (const auto& [name, partition] : undone->partitions)
    partitions.insert(partition.registration.partition_id);
  const bool needs_rebalance = std::ranges::any_of(undone->partitions, [&](const auto& kept) {
    return std::ranges::any_of(kept.second.buckets, [&](const auto& bucket) {
      return bucket.second.replicas.size() != coordinator::replication_factor_of(*table);
    });
  });
  const coordinator::Undo undo{id, keep_until(begin_keeping(), undone->record.expires), accept_loss};
  // A failed undo must not prolong the keeping.
  coordinator::Undo back{.id = undo.keep.id, .accept_loss = accept_loss};
  back.keep.how = {.dropped = undone->record.time, .expires = undone->record.expires};
  STROM_CO_TRY(co_await submit_undo(undo, Tiering::kRequired, client));
  for (const model::PartitionId partition : partitions) {
    if (is_risky) salvage_.note_undo(table_id, partition);
  }
  auto response = STROM_CO_TRY(co_await await_undo(table_id, back, std::move(partitions), std::move(client)));
  if (is_risky) response.set_may_lack_rows(true);
  response.set_needs_rebalance(needs_rebalance);
  if (response.may_lack_rows())
    log_warn("coordinator", "undid a replacement with an accepted loss table={} replacement={}", path, id);
  co_return response;
}

Task<Result<proto::UndoReplacementResponse>> Replacements::await_undo(model::TableId id,
                                                                      coordinator::Undo back,
                                                                      std::set<model::PartitionId> partitions,
                                                                      std::string client) {
  const coordinator::State& state = coordinator_.state();
  const async::Instant limit = scope_.loop().now() + kAttachedLeadersWithin;
  proto::UndoReplacementResponse response;
  std::set<model::TableBucket> elected;
  while (const coordinator::TableState* table = state.find_table(id)) {
    const AttachedBuckets buckets = survey_buckets(coordinator_, *table, &partitions);
    if (!buckets.lost.empty() && !back.accept_loss)
      co_return co_await roll_back(back, buckets.lost.front(), client);
    response.set_leaderless_buckets(buckets.leaderless());
    if ((buckets.opening == 0 && buckets.lost.empty()) || scope_.loop().now() >= limit || scope_.stopping() ||
        !coordinator_.leads())
      break;
    for (const model::TableBucket& bucket : buckets.lost) {
      response.set_may_lack_rows(true);
      if (!elected.contains(bucket) && (co_await salvage_.elect(bucket, model::kNoServer, true)).ok())
        elected.insert(bucket);
    }
    co_await async::sleep_for(scope_.loop(), kAttachedLeadersPoll, &scope_.stop_source());
  }
  if (const ReplacementState* own = find_replacement(state, back.id))
    *response.mutable_undo() = describe(*own);
  co_return response;
}

Task<Error> Replacements::roll_back(coordinator::Undo back, model::TableBucket lost, std::string client) {
  const model::PhysicalTablePath path = coordinator_.state().find_bucket(lost).value().path();
  back.keep.id = begin_keeping().id;
  back.accept_loss = true;  // The partitions that return were serving a moment ago.
  // The cancellation of a refill would keep no partition.
  const ReplacementState* own = find_replacement(coordinator_.state(), back.id);
  const bool is_kept_again = own != nullptr && !own->record.is_refill() &&
                             (co_await submit_undo(back, Tiering::kSkipped, std::move(client))).ok();
  co_return make_error(
      ErrorCode::kIneligibleReplica, "no replica has all acknowledged rows of bucket {} of {}{}", lost.bucket,
      path,
      is_kept_again
          ? fmt::format("; restore the log's files, or run `strom table undo {} --id {} --accept-loss`",
                        path.path, back.keep.id)
          : ", which is back with that bucket offline; see `strom cluster health`");
}

}  // namespace strom::server
