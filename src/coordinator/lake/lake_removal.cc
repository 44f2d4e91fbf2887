// The part of Lake that serves removals: which tables allow one, the client's wait, and the check at PREPARE.
#include <algorithm>

#include "coordinator/feature_gate.h"
#include "coordinator/lake/lake.h"
#include "model/lake_lineage.h"
#include "model/lake_rebase.h"
#include "model/mirror_guard.h"

namespace strom::coordinator {

using async::Task;

namespace {

constexpr async::Duration kRemovalPoll = std::chrono::milliseconds(250);
// After a failover, a worker's first heartbeat comes within this time.
constexpr async::Duration kWorkerArrival = std::chrono::seconds(2);
constexpr int32_t kMaxRemovalRounds = 3;

// The lake of a mirror can lose the rows that an erasure names, and the partitions that the servers lack.
Status check_client_may_remove(const TableState& table, const model::RemovalOrder& order) {
  if (order.predicate) return {};
  const Status writable = model::check_mirror_writer(table.path, table.registration.properties, 0);
  if (!order.partition) STROM_TRY(Status(writable));
  if (!writable.ok() && table.partitions.contains(*order.partition))
    return model::copied_again_refusal(table.path, *order.partition);
  if (table_info(table).options.ingest_read_only) return model::read_only_refusal(table.path);
  return {};
}

Error removal_refused(const TablePath& path, std::string_view reason) {
  return make_error(ErrorCode::kInvalidTable, "cannot remove rows from the lake of {}: {}", path, reason);
}

Error altered_during_removal(const TablePath& path) {
  return removal_refused(path, "the table's columns have changed meanwhile; run the statement again");
}

// The node outlives the queue, so a client also gets its count after a failover.
std::optional<int64_t> registered_removal_rows(const TableState& table, int64_t id) {
  return table.lake ? table.lake->removed_rows(id) : std::nullopt;
}

// Whether a round has prepared a snapshot for the removal that may still be registered.
bool may_yet_remove_rows(const TableState& table, int64_t id) {
  if (!table.lake || table.lake->latest() == nullptr) return false;
  const int64_t registered = model::offsets_file_number(table.lake->latest()->tiered_file);
  return std::ranges::any_of(table.lake->prepared, [&](const model::PreparedOffsets& file) {
    return file.removed_rows > 0 && file.removal_id == id &&
           model::offsets_file_number(file.name) > registered;
  });
}

}  // namespace

Result<const TableState*> Lake::find_removal_table(const TablePath& path, TableId id) {
  STROM_TRY(advance());
  const TableState* table = STROM_TRY(find_lake_table(path));
  if (table->id() == id) return table;
  return make_error(ErrorCode::kTableNotExist, "table {} was dropped and recreated", path);
}

bool Lake::is_complete(const RemovalQueue::Removal& removal) const {
  const TableState* table = coordinator_.state().find_table(removal.key.table);
  return removal.is_empty || (table != nullptr && registered_removal_rows(*table, removal.key.id));
}

// Returns an empty string if a Strom worker will get the table.
std::string Lake::why_no_removal_round(const TableState& table) const {
  const TieringSchedule::Table& tiering = schedule_.tables().at(table.id());
  if (tiering.spec.flink_only)
    return "Strom does not write Lance tables; delete the rows with another engine";
  if (tiering.paused_until > loop_.now())
    return "its tiering is paused for a repair or a restore; retry when that has ended";
  if (schedule_.may_get({"", false}, tiering) && loop_.now() < flink_job_expires_) {
    return "Flink's tiering job tiers it, and cannot remove rows; set strom.lake.tiering=builtin, or stop "
           "the "
           "job and run `strom tier`";
  }
  if (!lacks_worker(tiering)) return "";
  return "no tiering worker is running; see `strom lake status`, or run `strom tier`";
}

Task<Result<model::Schema>> Lake::check_removal(TablePath path, TableId id, model::SchemaId schema) {
  STROM_CO_TRY(find_removal_table(path, id));
  STROM_CO_TRY(co_await check_feature(coordinator_, model::feature::kLakeRemovals));
  const auto awaits_worker = [this] {
    return !schedule_.is_builtin() && loop_.now() >= strom_worker_expires_;
  };
  const async::Deadline patience = scope_.deadline_after(kWorkerArrival);
  while (awaits_worker() && !patience.passed(loop_) && !scope_.stopping())
    co_await removals_changed_.wait(scope_.deadline_after(kRemovalPoll));
  const TableState& table = *STROM_CO_TRY(find_removal_table(path, id));
  if (table.schema_id != schema) co_return altered_during_removal(path);
  if (table.lake) STROM_CO_TRY(model::check_lake_not_shared(*table.lake, path, "delete rows from"));
  if (const std::string reason = why_no_removal_round(table); !reason.empty())
    co_return removal_refused(path, reason);
  if (awaits_worker()) {
    co_return removal_refused(
        path, "no tiering worker of Strom is running; set strom.lake.tiering=builtin, or run `strom tier`");
  }
  if (const LakeDoubt* doubt = verifier_.doubt(id)) co_return removal_refused(path, doubt->reason);
  co_return table.schema;
}

Status Lake::start_removal(TableId table, model::RemovalOrder order) {
  if (const TableState* found = coordinator_.state().find_table(table))
    STROM_TRY(check_client_may_remove(*found, order));
  STROM_TRY(removals_.add(table, std::move(order), loop_.now()));
  schedule_.request_sync(table, now());
  return {};
}

Status Lake::end_removal(const TablePath& path, RemovalKey key, bool is_empty) {
  const TableState& table = *STROM_TRY(find_removal_table(path, key.table));
  if (RemovalQueue::Removal* removal = removals_.find(key); removal != nullptr && is_empty) {
    // The report of a worker that was paused can arrive after its successor has found rows.
    if (!may_yet_remove_rows(table, key.id)) removal->is_empty = true;
  } else {
    removals_.abandon(key);
  }
  removals_changed_.notify_all();
  return {};
}

std::optional<Error> Lake::removal_failure(const TableState& table, RemovalQueue::Removal& removal) const {
  const TieringSchedule::Table& tiering = schedule_.tables().at(table.id());
  removal.earlier_failures = std::min(removal.earlier_failures, tiering.failures);
  if (removal.epoch && tiering.failures - removal.earlier_failures >= kMaxRemovalRounds)
    return removal_refused(table.path, tiering.error);
  if (removal.epoch == tiering.epoch && tiering.state == model::TieringState::kTiering) return std::nullopt;
  if (removal.order->schema != table.schema_id) return altered_during_removal(table.path);
  if (removal.ignored >= kMaxRemovalRounds) {
    return removal_refused(table.path, fmt::format("worker {} is of a release without removals; upgrade it",
                                                   tiering.worker.name));
  }
  const std::string reason = why_no_removal_round(table);
  return reason.empty() ? std::nullopt : std::optional(removal_refused(table.path, reason));
}

Result<RemovalProgress> Lake::removal_progress(const TablePath& path, RemovalKey key) {
  const TableState& table = *STROM_TRY(find_removal_table(path, key.table));
  RemovalQueue::Removal* removal = removals_.find(key);
  RemovalProgress progress{.rows = registered_removal_rows(table, key.id)};
  if (!progress.rows && removal == nullptr) return RemovalProgress{.is_unknown = true};
  if (!progress.rows && removal->is_empty) progress.rows = 0;
  if (!progress.rows) progress.failure = removal_failure(table, *removal);
  if (progress.rows || progress.failure) {
    removals_.erase(key);
  } else if (schedule_.tables().at(key.table).state == model::TieringState::kScheduled) {
    schedule_.request_sync(key.table, now());
  }
  return progress;
}

Task<Result<RemovalProgress>> Lake::await_removal(TablePath path, RemovalKey key) {
  STROM_CO_TRY(find_removal_table(path, key.table));
  const RemovalQueue::Removal* removal = removals_.renew(key, loop_.now());
  if (removal != nullptr && removal->requests <= removal->awaited_request) {
    removals_changed_.notify_all();
  } else if (removal != nullptr && !is_complete(*removal)) {
    co_await removals_changed_.wait(scope_.deadline_after(kRemovalPoll));
  }
  co_return removal_progress(path, key);
}

model::RemovalOrderPtr Lake::assign_removal(TieringRound round) {
  RemovalQueue::Removal* removal = removals_.first_of(round.table);
  if (removal == nullptr || is_complete(*removal)) return nullptr;
  if (!removal->epoch) removal->earlier_failures = schedule_.tables().at(round.table).failures;
  removal->epoch = round.epoch;
  return removal->order;
}

// A worker that knows removals asks for another round until it has carried one out.
void Lake::note_finished_round(const LakeHeartbeat::Entry& entry) {
  RemovalQueue::Removal* removal = removals_.first_of(entry.round.table);
  if (removal == nullptr) return;
  if (removal->epoch == entry.round.epoch && !entry.more) ++removal->ignored;
  removals_changed_.notify_all();
}

// LAKE-13. The client sends its second request from now after a response from now, and so after the worker
// has read the logs. Every row that the snapshot removes was therefore written before the statement ended.
Task<Status> Lake::confirm_removal(RemovalKey key) {
  RemovalQueue::Removal* removal = removals_.find(key);
  if (removal != nullptr) removal->awaited_request = removal->requests + 2;
  removals_changed_.notify_all();
  while (removal != nullptr && !is_complete(*removal) && !scope_.stopping()) {
    if (removal->requests >= removal->awaited_request)
      co_return co_await require_feature(coordinator_, model::feature::kLakeRemovals);
    co_await removals_changed_.wait(scope_.deadline_after(kRemovalPoll));
    STROM_CO_TRY(advance());
    removal = removals_.find(key);
  }
  co_return make_error(ErrorCode::kFencedTieringEpoch, "no client waits for the removal any more");
}

}  // namespace strom::coordinator
