// What the table functions and replacement scans that Strom gives to DuckDB have in common. Any thread.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "columnar/batch.h"
#include "sql/duckdb_api.h"
#include "sql/sql_tokens.h"

namespace strom::sql {

class SqlCatalog;

using DuckdbErrorOut = duckdb_v2_error_info_handle*;

template <class T, class Info>
T& state_of(DUCKDB_V2_ERROR (*get)(Info, void**, DuckdbErrorOut), Info info) {
  void* state = nullptr;
  get(info, &state, nullptr);
  STROM_CHECK(state != nullptr, "DuckDB called back without our state");
  return *static_cast<T*>(state);
}

// Hands `state` over to DuckDB.
template <class T, class Info>
Status set_state(DUCKDB_V2_ERROR (*set)(Info, duckdb_v2_opaque*, DuckdbErrorOut), Info info,
                 std::unique_ptr<T> state) {
  duckdb_v2_opaque opaque{state.release(), [](void* owned) { delete static_cast<T*>(owned); }, nullptr};
  return duckdb_call(set, info, &opaque);
}

// Fails the callback if `status` is an error, and keeps that error in the catalog.
void report(const Status& status, SqlCatalog& catalog, DuckdbErrorOut error);

// A field of a DuckDB schema, which owns the name and the type.
struct DuckdbField {
  duckdb_v2_str name{};
  duckdb_v2_logical_type_handle type = nullptr;

  bool has_known_type() const;
  Result<std::string> type_name() const;
};

Result<std::vector<DuckdbField>> fields_of(duckdb_v2_schema_handle schema);
// DuckDB's name of each field's type.
Result<std::vector<std::string>> imported_types(duckdb_v2_context_handle context,
                                                const arrow::Schema& schema);
Status declare_columns(duckdb_v2_table_function_bind_info_handle result, duckdb_v2_context_handle context,
                       const arrow::Schema& schema);

// `data` outlives the connection.
Status register_replacement(duckdb_v2_connection_handle connection, void* data,
                            duckdb_v2_replacement_scan_callback_fn callback);
Result<SqlName> replaced_name(duckdb_v2_replacement_scan_info_handle info);

// Returns an empty string for NULL.
Result<std::string> string_argument(duckdb_v2_function_bind_info_handle info, idx_t index);

// These two read and write one cell of a VARCHAR vector. A null is nothing.
std::optional<std::string_view> text_cell(const duckdb_v2_vector_view& view, idx_t row);
Status store_text_cell(duckdb_v2_arena_handle arena, std::string_view text, duckdb_v2_bytes& cell);

// Turns Arrow batches of one schema into DuckDB's chunks. One thread at a time.
class ChunkFeed {
 public:
  // Returns the next batch, and null at the end.
  using Batches = std::function<Result<columnar::Batch>()>;

  Status open(duckdb_v2_context_handle context, const arrow::Schema& schema);
  // The chunk is valid until the next call, and null at the end.
  Result<duckdb_v2_data_chunk_handle> next_chunk(const Batches& next);
  // Makes the next chunk the output of a table function.
  Status produce(duckdb_v2_table_function_exec_info_handle info, const Batches& next);

 private:
  idx_t columns_ = 0;
  DuckdbOwner<duckdb_v2_arrow_importer_handle> importer_ = STROM_DUCKDB_OWNER(arrow_importer);
  DuckdbOwner<duckdb_v2_data_chunk_handle> chunk_ =
      STROM_DUCKDB_OWNER(data_chunk);  // the output refers to it
};

}  // namespace strom::sql
