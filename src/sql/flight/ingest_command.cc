#include "sql/flight/ingest_command.h"

#include <arrow/record_batch.h>

#include "async/thread_worker.h"
#include "base/display_text.h"
#include "base/quantity.h"
#include "sql/flight/batches.h"
#include "sql/sql_engine.h"
#include "sql/write/ingest.h"
#include "sql/write/table_replacement.h"
#include "sql/write/write_target.h"

namespace strom::sql {

namespace {

using IfTableExists = FlightCommand::IfExists;

constexpr Millis kIngestWatchInterval{20};

// Sets a flag at the time limit, or when the client has gone.
class IngestWatch {
 public:
  IngestWatch(const FlightCaller& caller, std::chrono::steady_clock::time_point deadline) {
    worker_.submit([this, &caller, deadline] {
      std::unique_lock lock(mutex_);
      while (!changed_.wait_for(lock, kIngestWatchInterval, [&] { return finished_; })) {
        if (std::chrono::steady_clock::now() >= deadline || caller.cancelled()) stopped_ = true;
      }
    });
  }
  IngestWatch(const IngestWatch&) = delete;
  ~IngestWatch() {
    const std::scoped_lock lock(mutex_);
    finished_ = true;
    changed_.notify_all();
  }

  const std::atomic<bool>& stopped() const { return stopped_; }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  bool finished_ = false;
  std::atomic<bool> stopped_ = false;
  async::ThreadWorker worker_{1, "ingest"};
};

Result<model::TablePath> ingest_target(const FlightCaller& caller, const FlightCommand& command) {
  if (!command.catalog.empty() && command.catalog != kCatalogName) {
    return make_error(kQueryInvalid, "catalog '{}' not found; the only catalog is {}",
                      excerpt(command.catalog), kCatalogName);
  }
  model::TablePath path{command.database.empty() ? caller.database : command.database, command.table};
  if (const Status valid = path.validate(); !valid.ok()) return Error{kQueryInvalid, valid.error().message};
  return path;
}

// Returns the path in the cluster's spelling, as SQL would find it.
Result<model::TablePath> ingest_spelling(const scan::Source& source, model::TablePath path) {
  SqlCatalog catalog(source, path.database);
  // A user may have the right to create a table without the right to describe it.
  const auto table = find_target_table(catalog, path);
  if (!table.ok() && table.code() != kQueryDenied) return table.error();
  if (table.ok() && table->has_value()) return (*table)->path;
  const auto database = STROM_TRY(find_target_database(catalog, path.database));
  if (database) path.database = *database;
  return path;
}

// Returns null unless an existing table is replaced.
Result<std::unique_ptr<TableReplacement>> prepare_ingest_table(const scan::Source& source,
                                                               const model::TablePath& path,
                                                               const FlightCommand& command,
                                                               const arrow::Schema& schema,
                                                               IngestTable table) {
  const auto existing = source.ask(&client::Admin::table, path);
  if (existing.ok() && command.if_exists == IfTableExists::kAppend)
    return std::unique_ptr<TableReplacement>();
  if (existing.ok() && command.if_exists == IfTableExists::kFail)
    return make_error(ErrorCode::kTableAlreadyExist, "table {} already exists", path);
  if (!existing.ok() && !command.create_if_missing) {
    if (existing.code() != ErrorCode::kTableNotExist && existing.code() != ErrorCode::kDatabaseNotExist)
      return query_failure(existing.error());
    return make_error(ErrorCode::kTableNotExist, "table {} does not exist", path);
  }
  table.options = command.options;
  table.if_not_exists = command.if_exists == IfTableExists::kAppend;
  if (const std::string* key = command.options.find("primary-key")) {
    for (const std::string_view column : split(*key, ',')) table.primary_key.emplace_back(column);
    table.options.erase("primary-key");
  }
  // The coordinator checks the user's rights and the definition before it looks for an existing table, so a
  // replacement that it would refuse drops nothing.
  const Status created = create_table_for(source, path, schema, table);
  if (created.ok()) return std::unique_ptr<TableReplacement>();
  if (created.code() != ErrorCode::kTableAlreadyExist || command.if_exists != IfTableExists::kReplace)
    return created.error();
  return replace_table_for(source, path, schema, table);
}

}  // namespace

Result<int64_t> run_ingest(const FlightOptions& options, FlightStatements& statements,
                           const FlightCaller& caller, const FlightCommand& command, FlightRows rows) {
  if (!options.sandbox.write)
    return make_error(kQueryInvalid,
                      "only queries are allowed here; bulk ingest needs `strom flight --write`");
  model::TablePath path = STROM_TRY(ingest_target(caller, command));
  const FlightStatements::Turn turn = STROM_TRY(statements.wait_for_turn(caller));
  IngestWatch watch(caller, *turn);
  const auto next = [&]() -> Result<columnar::Batch> {
    columnar::Batch batch = STROM_TRY(rows.batches());
    if (batch != nullptr) STROM_TRY(validate_client_batch(*batch));
    return batch;
  };
  // A first batch that is too large or invalid must not cost the table that it was to replace.
  std::optional<columnar::Batch> first = STROM_TRY(next());
  int64_t acknowledged = 0;
  const auto explain = [&](const Error& error) {
    if (error.code != kQueryInterrupted || std::chrono::steady_clock::now() < *turn) return error;
    return make_error(
        kQueryInterrupted,
        "the ingest exceeded its time limit of {}; raise --time-limit. {} rows were acknowledged; "
        "rows that were in flight may be written too",
        format_duration(options.sandbox.time_limit), acknowledged);
  };
  bool replaces = false;
  const Status written = options.with_cluster(caller.user, [&](scan::Source source) -> Status {
    source.warn = [&caller](const std::string& text) { caller.warnings->add(text); };
    if (watch.stopped()) return make_error(kQueryInterrupted, "the ingest was cancelled");
    path = STROM_TRY(ingest_spelling(source, path));
    const IngestTable table{.first_rows = *first, .cancelled = &watch.stopped()};
    const auto replacement = STROM_TRY(prepare_ingest_table(source, path, command, *rows.schema, table));
    replaces = replacement != nullptr;
    const WriteOutcome outcome = write_batches(
        source, replaces ? replacement->target() : path, *rows.schema,
        [&]() -> Result<columnar::Batch> { return first ? *std::exchange(first, std::nullopt) : next(); },
        &watch.stopped());
    acknowledged = outcome.rows;
    if (!replacement) return outcome.status;
    return replacement->end(outcome.status.ok() ? Status() : explain(outcome.status.error()));
  });
  if (written.ok()) return acknowledged;
  return replaces ? written.error() : explain(written.error());
}

}  // namespace strom::sql
