#include "lake/round.h"

#include "base/logging.h"
#include "client/admin.h"
#include "client/lake_recovery.h"
#include "client/lake_removal.h"
#include "client/refill.h"
#include "model/lake_layout.h"
#include "model/lake_vectors.h"

namespace strom::lake {

using async::Task;
using model::LakeLineage;

namespace {

constexpr async::Duration kCoordinatorTimeout = std::chrono::seconds(30);

Error in_step(std::string_view step, const Error& error) { return in_context(error, "{}", step); }

class Round {
 public:
  Round(client::Connection& connection, const model::TableInfo& table, TableTiering& lake,
        async::StopSource& stop)
      : connection_(connection), coordinator_(connection), table_(table), lake_(lake), stop_(stop) {}

  Task<Result<bool>> run(model::RemovalOrderPtr removal, std::string worker) {
    // An empty heartbeat asks for the release permit, without which a round must not expire snapshots.
    const client::TieringHeartbeat permit{.worker = std::move(worker)};
    STROM_CO_TRY(co_await coordinator_.heartbeat(permit, deadline()));
    STROM_CO_TRY(co_await reconcile());
    // The lake table has moved to its name, where the next round opens it.
    if (was_unpublished_ && registered_) co_return true;
    if (table_.refill.is_active() && record_.node.refilled < table_.refill.count) co_return co_await refill();
    const bool has_late_updates =
        removal && client::may_get_late_updates(connection_, table_, removal->partition);
    // Leaders learn only readable offsets, so such a removal is left to the next round.
    const bool defers_removal = has_late_updates && has_unreadable_rows();
    if (has_late_updates && !defers_removal) {
      STROM_CO_TRY(co_await coordinator_.await_late_writes(table_.path, *removal->partition, record_.offsets,
                                                           deadline()));
    }
    // Readers see the commits of other engines once a tiering snapshot follows them.
    const bool follows_others = seen_.current != seen_.snapshot;
    lake_.set_whole_round(removal != nullptr);
    const bool always = follows_others || has_unreadable_rows() || was_unpublished_;
    const Written written = STROM_CO_TRY(co_await lake_.write(record_, always));
    STROM_CHECK(written.commits || written.records == 0, "LAKE-1: {} has records without a commit",
                table_.path);
    if (written.commits) {
      if (!STROM_CO_TRY(co_await schema_is_current())) co_return true;
      for (const auto& [bucket, offset] : written.offsets) record_.offsets[bucket] = offset;
      // The first commit adopts the rows that the lake table had.
      STROM_CO_TRY(co_await commit(!registered_ && seen_.current));
      log_info("lake", "committed snapshot table={} snapshot={} records={}", table_.path, registered_->id,
               written.records);
    }
    if (defers_removal || was_unpublished_) co_return true;
    // LAKE-13: a removal waits for a round that reaches the high watermarks.
    const bool removes = removal != nullptr && !written.more && removal->schema == table_.schema_id;
    if (removes && !STROM_CO_TRY(co_await remove(removal, written.commits))) co_return true;
    if (!registered_) co_return written.more;
    // Expiry goes on while compaction fails.
    const Status compacted = co_await compact(written.commits || removes);
    // A restore may have fenced the cluster during the round.
    STROM_CO_TRY(co_await coordinator_.heartbeat(permit, deadline()));
    // A refill that was decided since may need the snapshot that this round began with.
    if (has_committed_ && !STROM_CO_TRY(co_await schema_is_current())) co_return true;
    const Status cleaned = co_await lake_.clean_up(registered_->id, table_.refill.held_snapshot);
    if (!compacted.ok()) co_return in_step("compaction failed", compacted.error());
    if (!cleaned.ok()) co_return in_step("snapshot expiry failed", cleaned.error());
    // Paimon's manifests describe the removed files until the next commit.
    co_return written.more || removes;
  }

  // Records of a newer schema would lose its new columns, and those of a later refill need their own round.
  Task<Result<bool>> schema_is_current() {
    const model::TableInfo now =
        STROM_CO_TRY(co_await client::Admin(connection_).table(table_.path, deadline()));
    co_return now.table_id == table_.table_id&& now.schema_id == table_.schema_id&& now.refill.count ==
        table_.refill.count;
  }

 private:
  async::Deadline deadline() {
    return async::Deadline::after(connection_.loop(), kCoordinatorTimeout, &stop_);
  }

  Task<Status> load_record() {
    record_ = STROM_CO_TRY(co_await coordinator_.tiered_record(table_, deadline()));
    if (!record_.offsets_error.empty())
      co_return Error{ErrorCode::kUnknownServerError, record_.offsets_error};
    if (record_.node.latest() != nullptr) registered_ = *record_.node.latest();
    co_return Status();
  }

  // The Flink job leaves such rows; every snapshot of a Strom worker is readable.
  bool has_unreadable_rows() const {
    return registered_ && registered_->readable_file != registered_->tiered_file &&
           model::has_paimon_vectors(table_.custom_properties);
  }

  bool shows_registered() const {
    return registered_ && seen_.snapshot &&
           model::is_registered_snapshot(*registered_, *seen_.snapshot, seen_.offsets_path);
  }

  // LAKE-5, LAKE-11. The coordinator is asked first, so that what the lake then shows is at least as new.
  Task<Status> reconcile() {
    STROM_CO_TRY(co_await load_record());
    was_unpublished_ = record_.node.is_unpublished();
    lake_.set_unpublished(was_unpublished_);
    seen_ = STROM_CO_TRY(co_await lake_.refresh(record_.owner));
    LakeLineage lineage = model::judge_lineage(record_, record_, seen_);
    if (!model::is_sound(lineage)) {
      const model::LakeRecord after = STROM_CO_TRY(co_await coordinator_.tiered_record(table_, deadline()));
      lineage = model::judge_lineage(record_, after, seen_);
    }
    const bool can_compare = lineage == LakeLineage::kUnproven && registered_ && seen_.damage.empty();
    if (can_compare && STROM_CO_TRY(co_await lake_.has_rows_of(record_))) {
      log_info("lake", "the lake table has every registered row, although its history has expired table={}",
               table_.path);
      lineage = LakeLineage::kRegistered;
    }
    STROM_CO_TRY(model::check_lineage(lineage, record_, seen_));
    if (lineage == LakeLineage::kInterrupted) STROM_CO_TRY(co_await register_interrupted_round());
    co_return Status();
  }

  Task<Status> register_interrupted_round() {
    STROM_CHECK(seen_.snapshot, "LAKE-5: the interrupted round of {} has no snapshot", table_.path);
    const Status registered =
        co_await client::register_interrupted_snapshot(connection_, table_, seen_, deadline());
    if (!registered.ok()) {
      co_return reword(registered.error(),
                       "cannot register the lake table's newest snapshot {}: {}; if this persists, {}",
                       *seen_.snapshot, registered.error().message, model::lake_repair_advice(table_.path));
    }
    log_info("lake", "registered an interrupted round's snapshot table={} snapshot={}", table_.path,
             *seen_.snapshot);
    STROM_CO_TRY(co_await load_record());
    if (shows_registered()) co_return Status();
    co_return make_error(ErrorCode::kFencedTieringEpoch, "another worker is tiering the table");
  }

  Task<Result<std::string>> prepare(client::LakePrepareOptions options) {
    options.losses = record_.losses;
    return coordinator_.prepare(table_.path, table_.table_id, record_.offsets, options, deadline());
  }

  Task<Status> commit(bool has_lake_only_rows) {
    std::string path = STROM_CO_TRY(co_await prepare({.has_lake_only_rows = has_lake_only_rows}));
    co_return co_await commit_prepared(std::move(path));
  }

  Task<Status> commit_prepared(std::string path) {
    const int64_t id = STROM_CO_TRY(co_await lake_.commit(path));
    STROM_CO_TRY(
        co_await coordinator_.commit({table_.path, table_.table_id, id, path, record_.offsets}, deadline()));
    registered_ = model::LakeSnapshotEntry{id, path};
    has_committed_ = true;
    co_return Status();
  }

  // The lake keeps the old rows until the buckets have all new ones. Returns whether it has committed.
  Task<Result<bool>> refill() {
    RefillOrder order{table_.refill};
    if (order.refill.step != model::Refill::Step::kFilled) co_return false;
    const auto cut_of = [this](model::ReplacementId id) {
      return client::replacement_cut(connection_, table_, id, deadline());
    };
    if (order.refill.lake == model::Refill::LakeStep::kRestore) {
      order.undone = STROM_CO_TRY(co_await cut_of(order.refill.undoes.value_or(model::ReplacementId(0))));
    } else if (table_.options.kv_ttl) {
      // A restore keeps no record.
      auto own = co_await cut_of(order.refill.id);
      if (own.code() != ErrorCode::kInvalidTable) order.own = STROM_CO_TRY(std::move(own));
    }
    const Written written = STROM_CO_TRY(co_await lake_.refill(record_, order));
    if (!STROM_CO_TRY(co_await schema_is_current())) co_return true;
    for (const auto& [bucket, offset] : written.offsets) record_.offsets[bucket] = offset;
    const client::LakePrepareOptions options{.has_lake_only_rows = !registered_ && seen_.current,
                                             .refill = order.refill.count,
                                             .refill_rows = written.removed_rows};
    STROM_CO_TRY(co_await commit_prepared(STROM_CO_TRY(co_await prepare(options))));
    log_info("lake", "committed refill table={} snapshot={} records={} removed_rows={}", table_.path,
             registered_->id, written.records, written.removed_rows);
    co_return true;
  }

  // Returns false if the removal's client is gone, or the table's schema has changed. A snapshot is committed
  // even if no row matches, because it lets the earlier ones expire, which may have matching rows.
  Task<Result<bool>> remove(model::RemovalOrderPtr order, bool has_committed) {
    client::LakePrepareOptions options;
    if (registered_) {
      if (has_committed) seen_ = STROM_CO_TRY(co_await lake_.refresh(record_.owner));
      if (!shows_registered())
        co_return make_error(ErrorCode::kFencedTieringEpoch, "the lake table changed during the round");
      const int64_t rows = STROM_CO_TRY(co_await lake_.remove(order, record_.offsets));
      if (!STROM_CO_TRY(co_await schema_is_current())) co_return false;
      if (rows > 0) options.removed = model::RemovedRows{order->id, rows};
      const Result<std::string> path = co_await prepare(options);
      if (path.code() == ErrorCode::kFencedTieringEpoch) co_return false;
      if (!path.ok()) co_return path.error();
      STROM_CO_TRY(co_await commit_prepared(*path));
      log_info("lake", "committed removal table={} snapshot={} rows={}", table_.path, registered_->id, rows);
    }
    if (!options.removed) {
      STROM_CO_TRY(co_await client::report_empty_removal(connection_, table_.path, table_.table_id, order->id,
                                                         deadline()));
    }
    co_return true;
  }

  // LAKE-1: a compaction is committed with the offsets of the snapshot that it rewrites. So is the expiry of
  // partitions, which takes a step of its own.
  Task<Status> compact(bool has_committed) {
    const int steps = (table_.properties.contains(model::kLakePartitionRetentionKey) ? 1 : 0) +
                      (table_.options.lake_auto_compaction ? 1 : 0);
    for (int step = 0; step < steps; ++step) {
      if (has_committed || step > 0) seen_ = STROM_CO_TRY(co_await lake_.refresh(record_.owner));
      if (!shows_registered() || !STROM_CO_TRY(co_await lake_.compact())) break;
      STROM_CO_TRY(co_await commit(false));
      log_info("lake", "committed compaction table={} snapshot={}", table_.path, registered_->id);
    }
    co_return Status();
  }

  client::Connection& connection_;
  client::LakeClient coordinator_;
  const model::TableInfo& table_;
  TableTiering& lake_;
  async::StopSource& stop_;
  model::LakeRecord record_;  // its offsets advance with the round
  model::LakeSighting seen_;
  std::optional<model::LakeSnapshotEntry> registered_;
  bool has_committed_ = false;
  bool was_unpublished_ = false;
};

}  // namespace

Task<Result<bool>> run_round(client::Connection& connection, const model::TableInfo& table,
                             TableTiering& lake, model::RemovalOrderPtr removal, std::string worker,
                             async::StopSource& stop) {
  Round round(connection, table, lake, stop);
  Result<bool> outcome = co_await round.run(std::move(removal), std::move(worker));
  co_await lake.abort();
  if (!outcome.ok()) {
    // An ALTER can fail any step. The next round has the new schema.
    const Result<bool> current = co_await round.schema_is_current();
    if (current.ok() && !*current) co_return true;
  }
  co_return outcome;
}

}  // namespace strom::lake
