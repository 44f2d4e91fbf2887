#include "sql/duckdb_scan.h"

#include <arrow/record_batch.h>
#include <arrow/type.h>

namespace strom::sql {

namespace {

struct RunningScan {
  OpenScan scan;
  SqlCatalog& catalog;
};

using RunningScanPtr = std::shared_ptr<RunningScan>;

class ScanThread {
 public:
  explicit ScanThread(RunningScanPtr running)
      : running_(std::move(running)), stream_(running_->scan.cursor()) {}

  SqlCatalog& catalog() const { return running_->catalog; }

  // A feed takes one schema, so it is opened again whenever a column starts or stops being a dictionary.
  Status produce(duckdb_v2_table_function_exec_info_handle info, duckdb_v2_context_handle context) {
    if (schema_ == nullptr) {
      waiting_ = STROM_TRY(stream_());
    } else {
      STROM_TRY(feed_.produce(info, [this] { return next(); }));
    }
    while (waiting_ != nullptr) {
      schema_ = waiting_->schema();
      STROM_TRY(feed_.open(context, *schema_));
      STROM_TRY(feed_.produce(info, [this] { return next(); }));
    }
    return {};
  }

 private:
  // Returns null at the end, and also before a batch of another schema, which it leaves in `waiting_`.
  Result<columnar::Batch> next() {
    if (waiting_ != nullptr) return std::exchange(waiting_, nullptr);
    columnar::Batch batch = STROM_TRY(stream_());
    if (batch == nullptr || batch->schema()->Equals(*schema_)) return batch;
    waiting_ = std::move(batch);
    return columnar::Batch();
  }

  const RunningScanPtr running_;
  columnar::BatchStream stream_;
  columnar::SchemaPtr schema_;  // of the feed
  columnar::Batch waiting_;
  ChunkFeed feed_;
};

void on_scan_thread(duckdb_v2_table_function_init_local_info_handle info, duckdb_v2_context_handle,
                    DuckdbErrorOut error) {
  const auto& running =
      state_of<RunningScanPtr>(STROM_DUCKDB(table_function_init_local_get_global_state), info);
  report(set_state(STROM_DUCKDB(table_function_init_local_set_local_state), info,
                   std::make_unique<ScanThread>(running)),
         running->catalog, error);
}

void on_scan_chunk(duckdb_v2_table_function_exec_info_handle info, duckdb_v2_context_handle context,
                   DuckdbErrorOut error) {
  auto& thread = state_of<ScanThread>(STROM_DUCKDB(table_function_exec_get_local_state), info);
  report(thread.produce(info, context), thread.catalog(), error);
}

void on_scan_progress(duckdb_v2_table_function_progress_info_handle info, duckdb_v2_context_handle,
                      DuckdbErrorOut) {
  void* state = nullptr;
  if (!STROM_DUCKDB_CALL(table_function_progress_get_global_state, info, &state).ok() || state == nullptr)
    return;
  const OpenScan& scan = (*static_cast<RunningScanPtr*>(state))->scan;
  (void)STROM_DUCKDB_CALL(table_function_progress_set_progress, info, scan.progress());
}

}  // namespace

Result<std::vector<size_t>> wanted_columns(duckdb_v2_table_function_init_global_info_handle info) {
  std::vector<size_t> columns;
  idx_t count = 0;
  STROM_TRY(STROM_DUCKDB_CALL(table_function_init_global_get_column_count, info, &count));
  for (idx_t i = 0; i < count; ++i) {
    idx_t position = 0;
    STROM_TRY(STROM_DUCKDB_CALL(table_function_init_global_get_column_index, info, i, &position));
    columns.push_back(position);
  }
  return columns;
}

Status start_scan(duckdb_v2_table_function_init_global_info_handle info, OpenScan scan, SqlCatalog& catalog) {
  STROM_TRY(STROM_DUCKDB_CALL(table_function_init_global_set_max_threads, info, idx_t{scan.parallelism}));
  auto running = std::make_shared<RunningScan>(RunningScan{std::move(scan), catalog});
  return set_state(STROM_DUCKDB(table_function_init_global_set_global_state), info,
                   std::make_unique<RunningScanPtr>(std::move(running)));
}

Status set_scan_callbacks(duckdb_v2_table_function_handle function) {
  STROM_TRY(STROM_DUCKDB_CALL(table_function_set_projection_pushdown, function, true));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_set_init_local_callback, function, on_scan_thread));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_set_exec_callback, function, on_scan_chunk));
  return STROM_DUCKDB_CALL(table_function_set_progress_callback, function, on_scan_progress);
}

}  // namespace strom::sql
