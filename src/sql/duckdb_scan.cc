#include "sql/duckdb_scan.h"

#include <cstring>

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

  // A feed takes one schema, so it is opened again whenever the Arrow type of a column changes.
  Status produce(duckdb_v2_table_function_exec_info_handle info, duckdb_v2_context_handle context) {
    if (schema_ == nullptr) {
      if (counted_ == 0) waiting_ = STROM_TRY(pull());
      if (waiting_ != nullptr && waiting_->num_columns() == 0)
        counted_ = std::exchange(waiting_, nullptr)->num_rows();
      if (counted_ > 0) return produce_counted(info);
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
  // DuckDB has asked only for the constant column, which is a BOOLEAN.
  Status produce_counted(duckdb_v2_table_function_exec_info_handle info) {
    duckdb_v2_data_chunk_handle output = nullptr;
    duckdb_v2_vector_handle column = nullptr;
    idx_t capacity = 0;
    STROM_TRY(STROM_DUCKDB_CALL(table_function_exec_get_output_chunk, info, &output));
    STROM_TRY(STROM_DUCKDB_CALL(data_chunk_get_capacity, output, &capacity));
    STROM_TRY(STROM_DUCKDB_CALL(data_chunk_get_vector, output, idx_t{0}, &column));
    const int64_t rows = std::min(counted_, static_cast<int64_t>(capacity));
    counted_ -= rows;
    void* values = nullptr;
    STROM_TRY(STROM_DUCKDB_CALL(vector_get_data_mutable, column, &values));
    std::memset(values, 1, static_cast<size_t>(rows));
    return STROM_DUCKDB_CALL(vector_set_size, column, static_cast<idx_t>(rows));
  }

  // A chunk without rows would end the scan.
  Result<columnar::Batch> pull() {
    while (true) {
      columnar::Batch batch = STROM_TRY(stream_());
      if (batch == nullptr || batch->num_rows() > 0) return batch;
    }
  }

  // Returns null at the end, and also before a batch of another schema, which it leaves in `waiting_`.
  Result<columnar::Batch> next() {
    if (waiting_ != nullptr) return std::exchange(waiting_, nullptr);
    columnar::Batch batch = STROM_TRY(pull());
    if (batch == nullptr || batch->schema()->Equals(*schema_)) return batch;
    waiting_ = std::move(batch);
    return columnar::Batch();
  }

  const RunningScanPtr running_;
  columnar::BatchStream stream_;
  columnar::SchemaPtr schema_;  // of the feed
  columnar::Batch waiting_;
  ChunkFeed feed_;
  int64_t counted_ = 0;  // These rows without columns are still to be returned.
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

void on_function_bind(duckdb_v2_function_bind_info_handle info,
                      duckdb_v2_table_function_bind_info_handle result, duckdb_v2_context_handle context,
                      DuckdbErrorOut error) {
  const auto& function = state_of<TableFunction>(STROM_DUCKDB(function_bind_get_user_data), info);
  report(function.bind(info, result, context), function.catalog, error);
}

void on_function_filters(duckdb_v2_table_function_filter_pushdown_info_handle info, duckdb_v2_context_handle,
                         DuckdbErrorOut error) {
  const auto& function =
      state_of<TableFunction>(STROM_DUCKDB(table_function_filter_pushdown_get_user_data), info);
  report(function.filter(info), function.catalog, error);
}

void on_function_start(duckdb_v2_table_function_init_global_info_handle info,
                       duckdb_v2_context_handle context, DuckdbErrorOut error) {
  const auto& function =
      state_of<TableFunction>(STROM_DUCKDB(table_function_init_global_get_user_data), info);
  report(function.start(info, context, function.catalog), function.catalog, error);
}

void on_function_chunk(duckdb_v2_table_function_exec_info_handle info, duckdb_v2_context_handle context,
                       DuckdbErrorOut error) {
  const auto& function = state_of<TableFunction>(STROM_DUCKDB(table_function_exec_get_user_data), info);
  report(function.produce(info, context), function.catalog, error);
}

Status set_callbacks(duckdb_v2_table_function_handle function, const TableFunction& callbacks) {
  STROM_TRY(set_state(STROM_DUCKDB(table_function_set_user_data), function,
                      std::make_unique<TableFunction>(callbacks)));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_set_bind_callback, function, on_function_bind));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_set_init_global_callback, function, on_function_start));
  if (callbacks.filter)
    STROM_TRY(STROM_DUCKDB_CALL(table_function_set_filter_pushdown_callback, function, on_function_filters));
  if (callbacks.produce)
    return STROM_DUCKDB_CALL(table_function_set_exec_callback, function, on_function_chunk);
  STROM_TRY(STROM_DUCKDB_CALL(table_function_set_projection_pushdown, function, true));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_set_init_local_callback, function, on_scan_thread));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_set_exec_callback, function, on_scan_chunk));
  return STROM_DUCKDB_CALL(table_function_set_progress_callback, function, on_scan_progress);
}

}  // namespace

Status register_table_function(duckdb_v2_connection_handle connection, std::string_view name,
                               std::initializer_list<FunctionParameter> parameters,
                               const TableFunction& callbacks) {
  const duckdb_v2_str function_name = duckdb_text(name);
  duckdb_v2_factory_handle factory = nullptr;
  duckdb_v2_function_signature_handle signature = nullptr;
  auto function = STROM_DUCKDB_OWNER(table_function);
  STROM_TRY(STROM_DUCKDB_CALL(connection_get_factory, connection, &factory));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_create, factory, function.out()));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_set_name, function.get(), &function_name));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_get_signature, function.get(), &signature));
  for (const FunctionParameter& parameter : parameters) {
    const duckdb_v2_str parameter_name = duckdb_text(parameter.name);
    const duckdb_v2_str type_text = duckdb_text(parameter.type);
    auto type = STROM_DUCKDB_OWNER(logical_type);
    auto null = STROM_DUCKDB_OWNER(value);
    STROM_TRY(STROM_DUCKDB_CALL(factory_create_type_from_text, factory, &type_text, type.out()));
    if (parameter.optional) STROM_TRY(STROM_DUCKDB_CALL(value_create_null, factory, type.get(), null.out()));
    STROM_TRY(STROM_DUCKDB_CALL(function_signature_add_parameter, signature, &parameter_name, type.get(),
                                null.get(),
                                parameter.optional ? DUCKDB_V2_FUNCTION_PARAMETER_KIND_NAMED_ONLY
                                                   : DUCKDB_V2_FUNCTION_PARAMETER_KIND_POSITIONAL_ONLY));
  }
  STROM_TRY(set_callbacks(function.get(), callbacks));
  return STROM_DUCKDB_CALL(connection_register_table_function, connection, function.get());
}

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

}  // namespace strom::sql
