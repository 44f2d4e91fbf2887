#include "lake/round.h"

#include "base/logging.h"
#include "client/admin.h"
#include "client/lake.h"

namespace strom::lake {

using async::Task;

namespace {

constexpr async::Duration kCoordinatorTimeout = std::chrono::seconds(30);

Error in_step(std::string_view step, const Error& error) {
  return make_error(error.code, "{}: {}", step, error.message);
}

class Round {
 public:
  Round(client::Connection& connection, const model::TableInfo& table, TableTiering& lake,
        async::StopSource& stop)
      : connection_(connection), coordinator_(connection), table_(table), lake_(lake), stop_(stop) {}

  Task<Result<bool>> run() {
    STROM_CO_TRY(co_await reconcile());
    const Written written = STROM_CO_TRY(co_await lake_.write(offsets_));
    if (!written.offsets.empty()) {
      if (!STROM_CO_TRY(co_await schema_is_current())) co_return true;
      for (const auto& [bucket, offset] : written.offsets) offsets_[bucket] = offset;
      STROM_CO_TRY(co_await commit());
      log_info("lake", "committed snapshot table={} snapshot={} records={}", table_.path, *registered_,
               written.records);
    }
    if (!registered_) co_return written.more;
    // Expiry goes on while compaction fails.
    const Status compacted = co_await compact();
    const Status cleaned = co_await lake_.clean_up(*registered_);
    if (!compacted.ok()) co_return in_step("compaction failed", compacted.error());
    if (!cleaned.ok()) co_return in_step("snapshot expiry failed", cleaned.error());
    co_return written.more;
  }

  // Records of a newer schema would lose its new columns.
  Task<Result<bool>> schema_is_current() {
    const model::TableInfo now =
        STROM_CO_TRY(co_await client::Admin(connection_).table(table_.path, deadline()));
    co_return now.table_id == table_.table_id&& now.schema_id == table_.schema_id;
  }

 private:
  async::Deadline deadline() {
    return async::Deadline::after(connection_.loop(), kCoordinatorTimeout, &stop_);
  }

  Task<Status> load_registered() {
    const auto snapshot = STROM_CO_TRY(co_await coordinator_.tiered_snapshot(table_.path, deadline()));
    if (!snapshot) co_return Status();
    if (snapshot->table != table_.table_id) {
      co_return make_error(ErrorCode::kTableNotExist, "table {} was dropped and recreated", table_.path);
    }
    registered_ = snapshot->id;
    offsets_ = snapshot->offsets;
    co_return Status();
  }

  // LAKE-5. The coordinator is asked first, so that what the lake then shows is at least as new.
  Task<Status> reconcile() {
    STROM_CO_TRY(co_await load_registered());
    const std::optional<TieringSnapshot> newest = STROM_CO_TRY(co_await lake_.refresh());
    if (!newest && registered_) {
      co_return make_error(
          ErrorCode::kLakeSnapshotNotExist,
          "the lake table has no tiering snapshot, but snapshot {} is registered; restore the "
          "lake table's files, or check the warehouse option",
          *registered_);
    }
    if (!newest || newest->id == registered_) co_return Status();
    const Status registered = co_await register_snapshot(*newest);
    if (!registered.ok()) {
      co_return in_step(
          fmt::format("cannot register the lake table's newest snapshot {}, which may belong to a "
                      "dropped table of this name or to a rollback",
                      newest->id),
          registered.error());
    }
    log_info("lake", "registered an interrupted round's snapshot table={} snapshot={}", table_.path,
             newest->id);
    STROM_CO_TRY(co_await load_registered());
    if (registered_ == newest->id) co_return Status();
    co_return make_error(ErrorCode::kFencedTieringEpoch, "another worker is tiering the table");
  }

  Task<Status> register_snapshot(TieringSnapshot snapshot) {
    co_return co_await coordinator_.commit(
        {table_.path, table_.table_id, snapshot.id, std::move(snapshot.offsets_path), {}}, deadline());
  }

  Task<Status> commit() {
    std::string path =
        STROM_CO_TRY(co_await coordinator_.prepare(table_.path, table_.table_id, offsets_, deadline()));
    const int64_t id = STROM_CO_TRY(co_await lake_.commit(path));
    STROM_CO_TRY(co_await coordinator_.commit({table_.path, table_.table_id, id, std::move(path), offsets_},
                                              deadline()));
    registered_ = id;
    co_return Status();
  }

  // LAKE-1: a compaction is committed with the offsets of the snapshot that it rewrites.
  Task<Status> compact() {
    if (!table_.options.lake_auto_compaction) co_return Status();
    const std::optional<TieringSnapshot> newest = STROM_CO_TRY(co_await lake_.refresh());
    if (!newest || newest->id != registered_) co_return Status();
    if (!STROM_CO_TRY(co_await lake_.compact())) co_return Status();
    STROM_CO_TRY(co_await commit());
    log_info("lake", "committed compaction table={} snapshot={}", table_.path, *registered_);
    co_return Status();
  }

  client::Connection& connection_;
  client::LakeClient coordinator_;
  const model::TableInfo& table_;
  TableTiering& lake_;
  async::StopSource& stop_;
  std::optional<int64_t> registered_;
  model::LakeOffsets offsets_;
};

}  // namespace

Task<Result<bool>> run_round(client::Connection& connection, const model::TableInfo& table,
                             TableTiering& lake, async::StopSource& stop) {
  Round round(connection, table, lake, stop);
  Result<bool> outcome = co_await round.run();
  co_await lake.abort();
  if (!outcome.ok()) {
    // An ALTER can fail any step. The next round has the new schema.
    const Result<bool> current = co_await round.schema_is_current();
    if (current.ok() && !*current) co_return true;
  }
  co_return outcome;
}

}  // namespace strom::lake
