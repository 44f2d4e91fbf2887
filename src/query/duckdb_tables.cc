#include "query/duckdb_tables.h"

#include <arrow/c/bridge.h>
#include <arrow/record_batch.h>

#include "columnar/arrow_status.h"
#include "query/duckdb_filter.h"
#include "query/query_errors.h"
#include "query/union_scan.h"

namespace strom::query {

namespace {

constexpr std::string_view kScanFunction = "strom_scan";
constexpr idx_t kChunkRows = 2048;  // DuckDB's vector size

struct BoundTable {
  model::TableInfo table;
  std::vector<format::Predicate> filters;  // one per pushdown; each holds for the rows of some scan
};

using SharedScan = std::shared_ptr<UnionScan>;

struct ScanThread {
  SharedScan scan;
  UnionScan::Cursor cursor = {};
  DuckdbOwner<duckdb_v2_arrow_importer_handle> importer = STROM_DUCKDB_OWNER(arrow_importer);
  DuckdbOwner<duckdb_v2_data_chunk_handle> chunk = STROM_DUCKDB_OWNER(data_chunk);  // the output refers to it
};

template <class T, class Info>
T& state_of(DUCKDB_V2_ERROR (*get)(Info, void**, duckdb_v2_error_info_handle*), Info info) {
  void* state = nullptr;
  get(info, &state, nullptr);
  STROM_CHECK(state != nullptr, "DuckDB called back without our state");
  return *static_cast<T*>(state);
}

// Hands `state` over to DuckDB.
template <class T, class Info>
Status set_state(DUCKDB_V2_ERROR (*set)(Info, duckdb_v2_opaque*, duckdb_v2_error_info_handle*), Info info,
                 std::unique_ptr<T> state) {
  duckdb_v2_opaque opaque{state.release(), [](void* owned) { delete static_cast<T*>(owned); }, nullptr};
  return duckdb_call(set, info, &opaque);
}

void report(const Status& status, SqlCatalog& catalog, duckdb_v2_error_info_handle* error) {
  if (status.ok()) return;
  catalog.fail(status.error());
  const duckdb_v2_str text = duckdb_text(status.error().message);
  STROM_DUCKDB(error_info_set_code)(*error, DUCKDB_V2_ERROR_IO_GENERAL);
  STROM_DUCKDB(error_info_set_text)(*error, &text);
}

Status make_importer(duckdb_v2_context_handle context, const arrow::Schema& schema,
                     duckdb_v2_arrow_importer_handle* importer) {
  ArrowSchema exported{};
  STROM_TRY(columnar::from_arrow(arrow::ExportSchema(schema, &exported)));
  Status made = STROM_DUCKDB_CALL(arrow_importer_create, context, &exported, kChunkRows, importer);
  exported.release(&exported);
  return made;
}

Status replace_name(duckdb_v2_replacement_scan_info_handle info, duckdb_v2_context_handle context,
                    SqlCatalog& catalog) {
  auto name = STROM_DUCKDB_OWNER(qname);
  idx_t count = 0;
  STROM_TRY(STROM_DUCKDB_CALL(replacement_scan_get_name, info, name.out()));
  STROM_TRY(STROM_DUCKDB_CALL(qname_get_part_count, name.get(), &count));
  if (count > 2) return {};
  duckdb_v2_str database = duckdb_text(catalog.database());
  duckdb_v2_str last{};
  if (count == 2) STROM_TRY(STROM_DUCKDB_CALL(qname_get_part, name.get(), idx_t{0}, &database));
  STROM_TRY(STROM_DUCKDB_CALL(qname_get_part, name.get(), count - 1, &last));
  const auto table = STROM_TRY(catalog.find({std::string(view_of(database)), std::string(view_of(last))}));
  if (!table) return {};

  const std::string path = table->path.to_string();
  const duckdb_v2_str path_text = duckdb_text(path);
  const duckdb_v2_str function_text = duckdb_text(kScanFunction);
  auto function = STROM_DUCKDB_OWNER(qname);
  auto argument = STROM_DUCKDB_OWNER(value);
  duckdb_v2_factory_handle factory = nullptr;
  STROM_TRY(STROM_DUCKDB_CALL(context_get_factory, context, &factory));
  STROM_TRY(STROM_DUCKDB_CALL(value_create_varchar, factory, &path_text, argument.out()));
  STROM_TRY(STROM_DUCKDB_CALL(qname_create, &function_text, idx_t{1}, function.out()));
  STROM_TRY(STROM_DUCKDB_CALL(replacement_scan_set_function_name, info, function.get()));
  return STROM_DUCKDB_CALL(replacement_scan_add_argument, info, argument.get());
}

Status declare_columns(duckdb_v2_table_function_bind_info_handle result, duckdb_v2_context_handle context,
                       const std::vector<model::Column>& columns) {
  auto importer = STROM_DUCKDB_OWNER(arrow_importer);
  auto schema = STROM_DUCKDB_OWNER(schema);
  STROM_TRY(make_importer(context, *columnar::row_schema(columns), importer.out()));
  STROM_TRY(STROM_DUCKDB_CALL(arrow_importer_get_schema, importer.get(), schema.out()));
  for (idx_t i = 0; i < columns.size(); ++i) {
    duckdb_v2_str name{};
    duckdb_v2_logical_type_handle type = nullptr;
    STROM_TRY(STROM_DUCKDB_CALL(schema_get_field, schema.get(), i, &name, &type));
    STROM_TRY(STROM_DUCKDB_CALL(table_function_bind_add_result_column, result, &name, type));
  }
  return {};
}

Status bind_table(duckdb_v2_function_bind_info_handle info, duckdb_v2_table_function_bind_info_handle result,
                  duckdb_v2_context_handle context, SqlCatalog& catalog) {
  auto argument = STROM_DUCKDB_OWNER(value);
  duckdb_v2_str text{};
  STROM_TRY(STROM_DUCKDB_CALL(function_bind_get_arg_value, info, idx_t{0}, argument.out()));
  STROM_TRY(STROM_DUCKDB_CALL(value_get_varchar, argument.get(), &text));
  auto table = STROM_TRY(catalog.find(STROM_TRY(model::TablePath::parse(view_of(text)))));
  if (!table) return make_error(kQueryInvalid, "table {} does not exist", view_of(text));
  STROM_TRY(declare_columns(result, context, table->schema.columns()));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_bind_set_order_preservation, result,
                              DUCKDB_V2_ORDER_PRESERVATION_NO_ORDER));
  if (const auto rows = STROM_TRY(catalog.estimate_rows(*table))) {
    STROM_TRY(
        STROM_DUCKDB_CALL(table_function_bind_set_cardinality, result, static_cast<idx_t>(*rows), false));
  }
  return set_state(STROM_DUCKDB(function_bind_set_bind_data), info,
                   std::make_unique<BoundTable>(BoundTable{*std::move(table), {}}));
}

// No filter is accepted: they only prune, and DuckDB applies them to the rows.
Status note_filters(duckdb_v2_table_function_filter_pushdown_info_handle info) {
  auto& bound = state_of<BoundTable>(STROM_DUCKDB(table_function_filter_pushdown_get_bind_data), info);
  bound.filters.push_back(STROM_TRY(implied_predicate(info, bound.table.schema)));
  return {};
}

Status open_scan(duckdb_v2_table_function_init_global_info_handle info, SqlCatalog& catalog) {
  const auto& bound = state_of<BoundTable>(STROM_DUCKDB(table_function_init_global_get_bind_data), info);
  ScanRequest request{.table = bound.table};
  if (!bound.filters.empty()) request.filter = format::Predicate::any_of(bound.filters);
  idx_t count = 0;
  STROM_TRY(STROM_DUCKDB_CALL(table_function_init_global_get_column_count, info, &count));
  for (idx_t i = 0; i < count; ++i) {
    idx_t position = 0;
    STROM_TRY(STROM_DUCKDB_CALL(table_function_init_global_get_column_index, info, i, &position));
    request.columns.push_back(bound.table.schema.columns().at(position).name);
  }
  SharedScan scan = STROM_TRY(UnionScan::open(catalog.source(), std::move(request), &catalog.cancelled()));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_init_global_set_max_threads, info, idx_t{scan->parallelism()}));
  return set_state(STROM_DUCKDB(table_function_init_global_set_global_state), info,
                   std::make_unique<SharedScan>(std::move(scan)));
}

Status start_thread(duckdb_v2_table_function_init_local_info_handle info, duckdb_v2_context_handle context) {
  auto thread = std::make_unique<ScanThread>(
      ScanThread{state_of<SharedScan>(STROM_DUCKDB(table_function_init_local_get_global_state), info)});
  STROM_TRY(make_importer(context, *thread->scan->schema(), thread->importer.out()));
  return set_state(STROM_DUCKDB(table_function_init_local_set_local_state), info, std::move(thread));
}

// Leaves the thread's chunk null at the end of the scan.
Status import_chunk(ScanThread& thread) {
  while (true) {
    STROM_TRY(STROM_DUCKDB_CALL(arrow_importer_next_chunk, thread.importer.get(), thread.chunk.out()));
    if (thread.chunk.get() != nullptr) return {};
    const columnar::Batch batch = STROM_TRY(thread.scan->next(thread.cursor));
    if (batch == nullptr) return {};
    ArrowArray array{};
    STROM_TRY(columnar::from_arrow(arrow::ExportRecordBatch(*batch, &array)));
    const Status appended = STROM_DUCKDB_CALL(arrow_importer_append, thread.importer.get(), &array,
                                              /*consume=*/true, /*flush=*/true);
    if (array.release != nullptr) array.release(&array);
    STROM_TRY(appended);
  }
}

Status produce_chunk(duckdb_v2_table_function_exec_info_handle info) {
  auto& thread = state_of<ScanThread>(STROM_DUCKDB(table_function_exec_get_local_state), info);
  STROM_TRY(import_chunk(thread));
  if (thread.chunk.get() == nullptr) return {};
  duckdb_v2_data_chunk_handle output = nullptr;
  idx_t rows = 0;
  STROM_TRY(STROM_DUCKDB_CALL(table_function_exec_get_output_chunk, info, &output));
  STROM_TRY(STROM_DUCKDB_CALL(data_chunk_get_size, thread.chunk.get(), &rows));
  for (idx_t i = 0; i < static_cast<idx_t>(thread.scan->schema()->num_fields()); ++i) {
    duckdb_v2_vector_handle from = nullptr;
    duckdb_v2_vector_handle to = nullptr;
    STROM_TRY(STROM_DUCKDB_CALL(data_chunk_get_vector, thread.chunk.get(), i, &from));
    STROM_TRY(STROM_DUCKDB_CALL(data_chunk_get_vector, output, i, &to));
    STROM_TRY(STROM_DUCKDB_CALL(vector_reference, to, from));
    if (i == 0) STROM_TRY(STROM_DUCKDB_CALL(vector_set_size, to, rows));
  }
  return {};
}

using Context = duckdb_v2_context_handle;
using ErrorOut = duckdb_v2_error_info_handle*;

void on_name(duckdb_v2_replacement_scan_info_handle info, Context context, ErrorOut error) {
  auto& catalog = state_of<SqlCatalog>(STROM_DUCKDB(replacement_scan_get_user_data), info);
  report(replace_name(info, context, catalog), catalog, error);
}

void on_bind(duckdb_v2_function_bind_info_handle info, duckdb_v2_table_function_bind_info_handle result,
             Context context, ErrorOut error) {
  auto& catalog = state_of<SqlCatalog>(STROM_DUCKDB(function_bind_get_user_data), info);
  report(bind_table(info, result, context, catalog), catalog, error);
}

void on_filters(duckdb_v2_table_function_filter_pushdown_info_handle info, Context, ErrorOut error) {
  auto& catalog = state_of<SqlCatalog>(STROM_DUCKDB(table_function_filter_pushdown_get_user_data), info);
  report(note_filters(info), catalog, error);
}

void on_scan(duckdb_v2_table_function_init_global_info_handle info, Context, ErrorOut error) {
  auto& catalog = state_of<SqlCatalog>(STROM_DUCKDB(table_function_init_global_get_user_data), info);
  report(open_scan(info, catalog), catalog, error);
}

void on_thread(duckdb_v2_table_function_init_local_info_handle info, Context context, ErrorOut error) {
  auto& catalog = state_of<SqlCatalog>(STROM_DUCKDB(table_function_init_local_get_user_data), info);
  report(start_thread(info, context), catalog, error);
}

void on_chunk(duckdb_v2_table_function_exec_info_handle info, Context, ErrorOut error) {
  auto& catalog = state_of<SqlCatalog>(STROM_DUCKDB(table_function_exec_get_user_data), info);
  report(produce_chunk(info), catalog, error);
}

Status register_function(duckdb_v2_connection_handle connection, duckdb_v2_factory_handle factory,
                         duckdb_v2_opaque* user_data) {
  const duckdb_v2_str name = duckdb_text(kScanFunction);
  const duckdb_v2_str parameter = duckdb_text("name");
  const duckdb_v2_str type_text = duckdb_text("VARCHAR");
  auto type = STROM_DUCKDB_OWNER(logical_type);
  auto owner = STROM_DUCKDB_OWNER(table_function);
  duckdb_v2_function_signature_handle signature = nullptr;
  STROM_TRY(STROM_DUCKDB_CALL(factory_create_type_from_text, factory, &type_text, type.out()));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_create, factory, owner.out()));
  duckdb_v2_table_function_handle function = owner.get();
  STROM_TRY(STROM_DUCKDB_CALL(table_function_set_name, function, &name));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_get_signature, function, &signature));
  STROM_TRY(STROM_DUCKDB_CALL(function_signature_add_parameter, signature, &parameter, type.get(), nullptr,
                              DUCKDB_V2_FUNCTION_PARAMETER_KIND_POSITIONAL_ONLY));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_set_user_data, function, user_data));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_set_projection_pushdown, function, true));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_set_bind_callback, function, on_bind));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_set_filter_pushdown_callback, function, on_filters));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_set_init_global_callback, function, on_scan));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_set_init_local_callback, function, on_thread));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_set_exec_callback, function, on_chunk));
  return STROM_DUCKDB_CALL(connection_register_table_function, connection, function);
}

}  // namespace

Status register_tables(duckdb_v2_connection_handle connection, SqlCatalog& catalog) {
  duckdb_v2_opaque user_data{&catalog, nullptr, nullptr};
  duckdb_v2_factory_handle factory = nullptr;
  STROM_TRY(STROM_DUCKDB_CALL(connection_get_factory, connection, &factory));
  STROM_TRY(register_function(connection, factory, &user_data));
  auto replacement = STROM_DUCKDB_OWNER(replacement_scan);
  STROM_TRY(STROM_DUCKDB_CALL(replacement_scan_create, factory, replacement.out()));
  STROM_TRY(STROM_DUCKDB_CALL(replacement_scan_set_user_data, replacement.get(), &user_data));
  STROM_TRY(STROM_DUCKDB_CALL(replacement_scan_set_callback, replacement.get(), on_name));
  return STROM_DUCKDB_CALL(connection_register_replacement_scan, connection, replacement.get());
}

}  // namespace strom::query
