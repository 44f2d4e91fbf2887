// Queries read a dropped partition from the lake, so deleted rows and old values would return unless the lake
// has the partition's whole changelog.
#include <algorithm>

#include "base/logging.h"
#include "coordinator/lake/lake.h"
#include "coordinator/lake/rules.h"
#include "server/coordinator/dropped_tables.h"

namespace strom::server {

using async::Task;

namespace {

constexpr std::chrono::seconds kLastTieringTimeout(10);
constexpr async::Duration kLastTieringPoll = std::chrono::milliseconds(20);
constexpr int32_t kLastTieringAttempts = 3;

// Returns null unless the event names an existing partition of a primary-key table with a lake.
const coordinator::PartitionState* keyed_lake_partition(const coordinator::State& state,
                                                        const coordinator::DropPartition& event) {
  const coordinator::TableState* table = state.find_table(event.path);
  if (table == nullptr || !coordinator::is_lake_table(*table) || table->schema.primary_key().empty())
    return nullptr;
  const auto resolved = model::resolve_partition(event.path, table->registration.partition_keys, event.spec,
                                                 model::PartitionUse::kExisting);
  const auto found = resolved.ok() ? table->partitions.find(resolved->name()) : table->partitions.end();
  return found == table->partitions.end() ? nullptr : &found->second;
}

}  // namespace

Task<Status> DroppedTables::tier_to_end(model::TablePath path, model::PartitionId partition,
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

Task<Result<std::string>> DroppedTables::drop_partition(coordinator::DropPartition event,
                                                        std::string client) {
  STROM_CO_TRY(co_await coordinator_.until_leads());
  const coordinator::PartitionState* partition = keyed_lake_partition(coordinator_.state(), event);
  if (partition == nullptr || !coordinator_.check(event).ok()) {
    STROM_CO_TRY(co_await coordinator_.submit(std::move(event), std::move(client)));
    co_return std::string();
  }
  const model::PartitionId id = partition->registration.partition_id;
  const model::TableId table = partition->registration.table_id;
  DropPreparation preparation(home_, coordinator_, channels_, table, scope_, id);
  const Status tiered = co_await tier_to_end(event.path, id, preparation);
  if (scope_.stopping()) co_return no_coordinator();  // The client repeats the request at the next one.
  // Other requests may have dropped the partition meanwhile, and created another of its name.
  event.id = id;
  const bool may_be_missing = std::exchange(event.ignore_if_missing, false);
  const Status dropped = co_await coordinator_.submit(event, std::move(client));
  if (!dropped.ok()) co_await preparation.undo();
  if (!dropped.ok() && may_be_missing && dropped.error().code == ErrorCode::kPartitionNotExists)
    co_return std::string();
  STROM_CO_TRY(dropped);
  if (tiered.ok()) co_return std::string();
  log_warn("coordinator",
           "dropped a partition before its last changes were tiered table={} partition={} reason={}",
           event.path, event.spec.to_string(), tiered.error().message);
  co_return fmt::format(
      "partition {} of {} was dropped before its last changes were tiered, so queries may return "
      "deleted rows and old values until it is purged: {}",
      event.spec.to_string(), event.path, tiered.error().message);
}

}  // namespace strom::server
