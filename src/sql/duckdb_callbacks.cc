#include "sql/duckdb_callbacks.h"

#include <algorithm>

#include <arrow/c/bridge.h>
#include <arrow/record_batch.h>
#include <arrow/type.h>

#include "columnar/arrow_status.h"
#include "sql/sql_catalog.h"

namespace strom::sql {

namespace {

constexpr idx_t kChunkRows = 2048;  // DuckDB's vector size

Status make_importer(duckdb_v2_context_handle context, const arrow::Schema& schema,
                     duckdb_v2_arrow_importer_handle* importer) {
  ArrowSchema exported{};
  STROM_TRY(columnar::from_arrow(arrow::ExportSchema(schema, &exported)));
  Status made = STROM_DUCKDB_CALL(arrow_importer_create, context, &exported, kChunkRows, importer);
  exported.release(&exported);
  return made;
}

Result<DuckdbOwner<duckdb_v2_schema_handle>> import_schema(duckdb_v2_context_handle context,
                                                           const arrow::Schema& schema) {
  auto importer = STROM_DUCKDB_OWNER(arrow_importer);
  auto imported = STROM_DUCKDB_OWNER(schema);
  STROM_TRY(make_importer(context, schema, importer.out()));
  STROM_TRY(STROM_DUCKDB_CALL(arrow_importer_get_schema, importer.get(), imported.out()));
  return imported;
}

}  // namespace

void report(const Status& status, SqlCatalog& catalog, DuckdbErrorOut error) {
  if (status.ok()) return;
  catalog.fail(status.error());
  const duckdb_v2_str text = duckdb_text(status.error().message);
  STROM_DUCKDB(error_info_set_code)(*error, DUCKDB_V2_ERROR_IO_GENERAL);
  STROM_DUCKDB(error_info_set_text)(*error, &text);
}

std::optional<std::string_view> text_cell(const duckdb_v2_vector_view& view, idx_t row) {
  const idx_t at = view.sel != nullptr ? view.sel[row] : row;
  if (view.validity != nullptr && (view.validity[at / 64] >> (at % 64) & 1) == 0) return std::nullopt;
  const auto& text = static_cast<const duckdb_v2_bytes*>(view.data)[at].value;
  const bool is_inlined = text.inlined.length <= sizeof(text.inlined.inlined);
  return std::string_view(is_inlined ? text.inlined.inlined : text.pointer.ptr, text.inlined.length);
}

Status store_text_cell(duckdb_v2_arena_handle arena, std::string_view text, duckdb_v2_bytes& cell) {
  cell.value.inlined = {static_cast<uint32_t>(text.size()), {}};
  if (text.size() <= sizeof(cell.value.inlined.inlined)) {
    std::ranges::copy(text, cell.value.inlined.inlined);
    return {};
  }
  uint8_t* bytes = nullptr;
  STROM_TRY(STROM_DUCKDB_CALL(arena_allocate, arena, idx_t{text.size()}, &bytes));
  cell.value.pointer = {static_cast<uint32_t>(text.size()), {}, reinterpret_cast<char*>(bytes)};
  std::ranges::copy(text, cell.value.pointer.ptr);
  std::ranges::copy(text.substr(0, sizeof(cell.value.pointer.prefix)), cell.value.pointer.prefix);
  return {};
}

bool DuckdbField::has_known_type() const {
  DUCKDB_V2_LOGICAL_TYPE_ID id{};
  return STROM_DUCKDB_CALL(logical_type_get_id, type, &id).ok() && id != DUCKDB_V2_LOGICAL_TYPE_ID_INVALID &&
         id != DUCKDB_V2_LOGICAL_TYPE_ID_UNKNOWN && id != DUCKDB_V2_LOGICAL_TYPE_ID_ANY;
}

Result<std::string> DuckdbField::type_name() const {
  idx_t length = 0;
  STROM_TRY(STROM_DUCKDB_CALL(logical_type_to_text, type, nullptr, idx_t{0}, &length));
  std::string text(length, '\0');
  STROM_TRY(STROM_DUCKDB_CALL(logical_type_to_text, type, text.data(), length + 1, &length));
  return text;
}

Result<std::vector<DuckdbField>> fields_of(duckdb_v2_schema_handle schema) {
  idx_t count = 0;
  STROM_TRY(STROM_DUCKDB_CALL(schema_get_count, schema, &count));
  std::vector<DuckdbField> fields(count);
  for (idx_t i = 0; i < count; ++i)
    STROM_TRY(STROM_DUCKDB_CALL(schema_get_field, schema, i, &fields[i].name, &fields[i].type));
  return fields;
}

Result<std::vector<std::string>> imported_types(duckdb_v2_context_handle context,
                                                const arrow::Schema& schema) {
  const auto imported = STROM_TRY(import_schema(context, schema));
  std::vector<std::string> names;
  for (const DuckdbField& field : STROM_TRY(fields_of(imported.get())))
    names.push_back(STROM_TRY(field.type_name()));
  return names;
}

Status declare_columns(duckdb_v2_table_function_bind_info_handle result, duckdb_v2_context_handle context,
                       const arrow::Schema& schema) {
  const auto imported = STROM_TRY(import_schema(context, schema));
  for (const DuckdbField& field : STROM_TRY(fields_of(imported.get())))
    STROM_TRY(STROM_DUCKDB_CALL(table_function_bind_add_result_column, result, &field.name, field.type));
  return {};
}

Status register_replacement(duckdb_v2_connection_handle connection, void* data,
                            duckdb_v2_replacement_scan_callback_fn callback) {
  duckdb_v2_opaque user_data{data, nullptr, nullptr};
  duckdb_v2_factory_handle factory = nullptr;
  auto replacement = STROM_DUCKDB_OWNER(replacement_scan);
  STROM_TRY(STROM_DUCKDB_CALL(connection_get_factory, connection, &factory));
  STROM_TRY(STROM_DUCKDB_CALL(replacement_scan_create, factory, replacement.out()));
  STROM_TRY(STROM_DUCKDB_CALL(replacement_scan_set_user_data, replacement.get(), &user_data));
  STROM_TRY(STROM_DUCKDB_CALL(replacement_scan_set_callback, replacement.get(), callback));
  return STROM_DUCKDB_CALL(connection_register_replacement_scan, connection, replacement.get());
}

Result<SqlName> replaced_name(duckdb_v2_replacement_scan_info_handle info) {
  auto qualified = STROM_DUCKDB_OWNER(qname);
  idx_t count = 0;
  STROM_TRY(STROM_DUCKDB_CALL(replacement_scan_get_name, info, qualified.out()));
  STROM_TRY(STROM_DUCKDB_CALL(qname_get_part_count, qualified.get(), &count));
  SqlName name;
  for (idx_t i = 0; i < count; ++i) {
    duckdb_v2_str part{};
    STROM_TRY(STROM_DUCKDB_CALL(qname_get_part, qualified.get(), i, &part));
    name.emplace_back(view_of(part));
  }
  return name;
}

Result<std::string> string_argument(duckdb_v2_function_bind_info_handle info, idx_t index) {
  auto argument = STROM_DUCKDB_OWNER(value);
  bool is_null = false;
  duckdb_v2_str text{};
  STROM_TRY(STROM_DUCKDB_CALL(function_bind_get_arg_value, info, index, argument.out()));
  STROM_TRY(STROM_DUCKDB_CALL(value_is_null, argument.get(), &is_null));
  if (is_null) return std::string();
  STROM_TRY(STROM_DUCKDB_CALL(value_get_varchar, argument.get(), &text));
  return std::string(view_of(text));
}

Status ChunkFeed::open(duckdb_v2_context_handle context, const arrow::Schema& schema) {
  columns_ = static_cast<idx_t>(schema.num_fields());
  return make_importer(context, schema, importer_.out());
}

Result<duckdb_v2_data_chunk_handle> ChunkFeed::next_chunk(const Batches& next) {
  while (true) {
    STROM_TRY(STROM_DUCKDB_CALL(arrow_importer_next_chunk, importer_.get(), chunk_.out()));
    if (chunk_.get() != nullptr) break;
    const columnar::Batch batch = STROM_TRY(next());
    if (batch == nullptr) break;
    ArrowArray array{};
    STROM_TRY(columnar::from_arrow(arrow::ExportRecordBatch(*batch, &array)));
    const Status appended =
        STROM_DUCKDB_CALL(arrow_importer_append, importer_.get(), &array, /*consume=*/true, /*flush=*/true);
    if (array.release != nullptr) array.release(&array);
    STROM_TRY(appended);
  }
  return chunk_.get();
}

Status ChunkFeed::produce(duckdb_v2_table_function_exec_info_handle info, const Batches& next) {
  if (STROM_TRY(next_chunk(next)) == nullptr) return {};
  duckdb_v2_data_chunk_handle output = nullptr;
  idx_t rows = 0;
  STROM_TRY(STROM_DUCKDB_CALL(table_function_exec_get_output_chunk, info, &output));
  STROM_TRY(STROM_DUCKDB_CALL(data_chunk_get_size, chunk_.get(), &rows));
  for (idx_t i = 0; i < columns_; ++i) {
    duckdb_v2_vector_handle from = nullptr;
    duckdb_v2_vector_handle to = nullptr;
    STROM_TRY(STROM_DUCKDB_CALL(data_chunk_get_vector, chunk_.get(), i, &from));
    STROM_TRY(STROM_DUCKDB_CALL(data_chunk_get_vector, output, i, &to));
    STROM_TRY(STROM_DUCKDB_CALL(vector_reference, to, from));
    if (i == 0) STROM_TRY(STROM_DUCKDB_CALL(vector_set_size, to, rows));
  }
  return {};
}

}  // namespace strom::sql
