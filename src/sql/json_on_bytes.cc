#include "sql/blob_json_cast.h"

#include "base/display_text.h"
#include "json/syntax.h"
#include "sql/duckdb_callbacks.h"
#include "sql/query_errors.h"
#include "text/record_text.h"

namespace strom::sql {

namespace {

// A registry's JSON Schema format is JSON after the framing. Avro could be by chance, but hardly an object.
Result<std::string_view> json_in_blob(std::string_view bytes) {
  const bool framed = text::framed_schema_id(as_bytes(bytes)).has_value();
  std::string_view document = bytes.substr(framed ? text::kFramingBytes : 0);
  if (document.starts_with("\xEF\xBB\xBF")) document.remove_prefix(3);
  if ((!framed || document.starts_with('{')) && json::is_valid(document)) return document;
  if (framed) {
    return Error{
        kQueryInvalid,
        "the bytes are not JSON, but start as Avro and Protobuf records of a schema registry do; read "
        "them with `strom scan --decode`, or derive a table with `strom ingest create --format registry`"};
  }
  return make_error(kQueryInvalid,
                    "expected JSON, found the bytes '{}'; TRY_CAST(… AS JSON) gives NULL for such bytes, and "
                    "to_json(…) a string",
                    excerpt(bytes));
}

Status cast_blobs(duckdb_v2_cast_function_exec_info_handle info) {
  duckdb_v2_vector_handle input = nullptr;
  duckdb_v2_vector_handle output = nullptr;
  duckdb_v2_vector_view view{};
  duckdb_v2_arena_handle arena = nullptr;
  DUCKDB_V2_CAST_MODE mode{};
  idx_t rows = 0;
  void* cells = nullptr;
  STROM_TRY(STROM_DUCKDB_CALL(cast_function_exec_get_mode, info, &mode));
  STROM_TRY(STROM_DUCKDB_CALL(cast_function_exec_get_row_count, info, &rows));
  STROM_TRY(STROM_DUCKDB_CALL(cast_function_exec_get_input, info, &input));
  STROM_TRY(STROM_DUCKDB_CALL(cast_function_exec_get_output, info, &output));
  STROM_TRY(STROM_DUCKDB_CALL(vector_flatten, input));
  STROM_TRY(STROM_DUCKDB_CALL(vector_get_view, input, &view));
  STROM_TRY(STROM_DUCKDB_CALL(vector_set_size, output, rows));
  STROM_TRY(STROM_DUCKDB_CALL(vector_get_data_mutable, output, &cells));
  STROM_TRY(STROM_DUCKDB_CALL(vector_get_arena, output, &arena));
  for (idx_t row = 0; row < rows; ++row) {
    std::optional<std::string_view> cell = text_cell(view, row);
    if (cell) {
      const Result<std::string_view> document = json_in_blob(*cell);
      if (!document.ok() && mode == DUCKDB_V2_CAST_MODE_NORMAL) return document.error();
      cell = document.ok() ? std::optional(*document) : std::nullopt;
    }
    STROM_TRY(store_text_cell(arena, cell.value_or(""), static_cast<duckdb_v2_bytes*>(cells)[row]));
    if (!cell) STROM_TRY(STROM_DUCKDB_CALL(vector_set_null, output, row));
  }
  return {};
}

void on_blob_chunk(duckdb_v2_cast_function_exec_info_handle info, duckdb_v2_context_handle,
                   DuckdbErrorOut error) {
  const Status status = cast_blobs(info);
  if (status.ok()) return;
  const duckdb_v2_str text = duckdb_text(status.error().message);
  STROM_DUCKDB(error_info_set_code)(*error, DUCKDB_V2_ERROR_INPUT_INVALID);
  STROM_DUCKDB(error_info_set_text)(*error, &text);
}

}  // namespace

Status register_blob_json_cast(duckdb_v2_connection_handle connection) {
  constexpr int64_t kImplicitCost = 100;  // That of DuckDB's own cast, so that overloads resolve as before.
  const duckdb_v2_str blob_name = duckdb_text("BLOB");
  const duckdb_v2_str json_name = duckdb_text("JSON");
  duckdb_v2_factory_handle factory = nullptr;
  auto function = STROM_DUCKDB_OWNER(cast_function);
  auto source = STROM_DUCKDB_OWNER(logical_type);
  auto target = STROM_DUCKDB_OWNER(logical_type);
  STROM_TRY(STROM_DUCKDB_CALL(connection_get_factory, connection, &factory));
  STROM_TRY(STROM_DUCKDB_CALL(factory_create_type_from_text, factory, &blob_name, source.out()));
  STROM_TRY(STROM_DUCKDB_CALL(factory_create_type_from_text, factory, &json_name, target.out()));
  STROM_TRY(STROM_DUCKDB_CALL(cast_function_create, factory, function.out()));
  STROM_TRY(STROM_DUCKDB_CALL(cast_function_set_source_type, function.get(), source.get()));
  STROM_TRY(STROM_DUCKDB_CALL(cast_function_set_target_type, function.get(), target.get()));
  STROM_TRY(STROM_DUCKDB_CALL(cast_function_set_implicit_cast_cost, function.get(), kImplicitCost));
  STROM_TRY(STROM_DUCKDB_CALL(cast_function_set_exec_callback, function.get(), on_blob_chunk));
  return STROM_DUCKDB_CALL(connection_register_cast_function, connection, function.get());
}

}  // namespace strom::sql
