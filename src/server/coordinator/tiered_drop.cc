// The part of Replacements that drops a partition.
// Queries read a dropped partition from the lake, so deleted rows and old values would return unless the lake
// has the partition's whole changelog.
#include <algorithm>

#include "base/logging.h"
#include "coordinator/lake/lake.h"
#include "coordinator/lake/rules.h"
#include "server/coordinator/replacements.h"

namespace strom::server {

using async::Task;

namespace {

constexpr std::chrono::seconds kLastTieringTimeout(10);
constexpr async::Duration kLastTieringPoll = std::chrono::milliseconds(20);
constexpr int32_t kLastTieringAttempts = 3;

// Returns an empty string unless the event names a valid partition of an existing table.
std::string dropped_partition_name(const coordinator::TableState* table,
                                   const coordinator::DropPartition& event) {
  if (table == nullptr || !table->is_partitioned()) return "";
  const auto resolved = model::resolve_partition(event.path, table->registration.partition_keys, event.spec,
                                                 model::PartitionUse::kExisting);
  return resolved.ok() ? resolved->name() : "";
}

std::string warn_of_untiered_drop(const coordinator::DropPartition& event, const Error& reason) {
  log_warn("coordinator",
           "dropped a partition before its last changes were tiered table={} partition={} reason={}",
           event.path, event.spec.to_string(), reason.message);
  return fmt::format(
      "partition {} of {} was dropped before its last changes were tiered, so queries may return "
      "deleted rows and old values until it is purged: {}",
      event.spec.to_string(), event.path, reason.message);
}

}  // namespace

Task<Status> Replacements::tier_to_end(model::TablePath path, model::PartitionId partition,
                                       DropPreparation& preparation) {
  using enum model::TieringState;
  const async::Deadline limit = scope_.deadline_after(kLastTieringTimeout);
  const int32_t failures = STROM_CO_TRY(lake_.overview(path)).tables.at(0).tiering.failures;
  while (!limit.passed(scope_.loop()) && !scope_.stopping()) {
    const coordinator::LakeOverview::Table table = STROM_CO_TRY(lake_.overview(path)).tables.at(0);
    if (!coordinator_.state().find_bucket({table.id, partition, model::BucketId(0)})) co_return Status();
    const auto snapshot = STROM_CO_TRY(co_await lake_.registry().tiered(table.id));
    const model::LakeOffsets tiered = snapshot ? snapshot->offsets : model::LakeOffsets();
    const bool has_lake_rows = std::ranges::any_of(tiered, [&](const auto& end) {
      return end.first.partition == partition && end.second > model::Offset(0);
    });
    // A running round may be about to commit the partition's first rows.
    if (!has_lake_rows && table.tiering.state != kTiering) co_return Status();
    if (co_await preparation.seal_within(tiered)) co_return Status();
    if (table.lacks_worker)
      co_return Error{ErrorCode::kLakeStorageNotConfigured, "no tiering worker is running"};
    if (table.tiering.failures >= failures + kLastTieringAttempts)
      co_return Error{ErrorCode::kUnknownServerError, table.tiering.error};
    if (table.tiering.state == kScheduled || table.tiering.state == kFailed)
      STROM_CO_TRY(lake_.request_sync(path));
    co_await async::sleep_for(scope_.loop(), kLastTieringPoll, &scope_.stop_source());
  }
  co_return make_error(ErrorCode::kRequestTimeOut, "tiering timed out after {} s",
                       kLastTieringTimeout.count());
}

Task<Result<Replacements::PartitionDrop>> Replacements::drop_partition(coordinator::DropPartition event,
                                                                       Mode mode, std::string client) {
  STROM_CO_TRY(co_await coordinator_.until_leads());
  const coordinator::Event drop = event;
  STROM_CO_TRY(co_await coordinator_.await_refill(drop));
  const coordinator::TableState* table = coordinator_.state().find_table(event.path);
  const std::string name = dropped_partition_name(table, event);
  const coordinator::ReleaseReplacements purge{name.empty() ? model::TableId(-1) : table->id(), std::nullopt,
                                               name};
  Result<PartitionDrop> dropped = PartitionDrop();
  if (!name.empty() && table->partitions.contains(name) && coordinator_.check(event).ok()) {
    dropped = co_await prepare_and_drop(std::move(event), name, wants_undo(mode), client);
  } else {
    // No partition has this ID, so one that is created meanwhile is not deleted without being kept.
    if (wants_undo(mode) && (name.empty() || !table->partitions.contains(name)))
      event.id = model::PartitionId(-1);
    if (const Status done = co_await coordinator_.submit(std::move(event), client); !done.ok())
      dropped = done.error();
  }
  if (mode != Mode::kPurge || (!dropped.ok() && dropped.code() != ErrorCode::kPartitionNotExists))
    co_return dropped;
  // The name of a missing partition may be mistyped.
  const Listed released = STROM_CO_TRY(co_await erase(purge, std::move(client), !dropped.ok()));
  co_return dropped.ok() || released.empty() ? dropped : PartitionDrop();
}

// The partition exists at the call.
Task<Result<Replacements::PartitionDrop>> Replacements::prepare_and_drop(coordinator::DropPartition event,
                                                                         std::string name, bool keeps,
                                                                         std::string client) {
  const coordinator::TableState& table = *coordinator_.state().find_table(event.path);
  const model::PartitionId id = table.partitions.at(name).registration.partition_id;
  const proto::PbReplacement removal =
      describe_removal(table, model::Replacement::Kind::kDropPartition, {name});
  DropPreparation preparation = prepare(table.id(), {id});
  Status tiered;
  if (coordinator::is_lake_table(table) && table.schema.has_primary_key())
    tiered = co_await tier_to_end(event.path, id, preparation);
  coordinator::KeepReplaced keep;
  if (keeps) {
    keep = begin_keeping();
    co_await (removal.has_obstacle() ? preparation.measure(keep.how) : preparation.run(keep.how));
    if (!removal.has_obstacle()) event.keep = keep;
  }
  if (scope_.stopping()) co_return no_coordinator();  // The client repeats the request at the next one.
  // Other requests may have dropped the partition meanwhile, and created another of its name.
  event.id = id;
  const bool may_be_missing = std::exchange(event.ignore_if_missing, false);
  const Status dropped = co_await coordinator_.submit(event, std::move(client));
  if (!dropped.ok()) co_await preparation.undo();
  if (may_be_missing && dropped.code() == ErrorCode::kPartitionNotExists) co_return PartitionDrop();
  STROM_CO_TRY(dropped);
  co_return PartitionDrop{tiered.ok() ? "" : warn_of_untiered_drop(event, tiered.error()),
                          keeps ? complete_removal(removal, keep) : std::nullopt};
}

}  // namespace strom::server
