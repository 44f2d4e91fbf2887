#include "sql/postgres/register_host.h"

#include <algorithm>
#include <vector>

#include "base/display_text.h"
#include "sql/duckdb_callbacks.h"
#include "sql/postgres/host_functions.h"

namespace strom::sql::postgres {

namespace {

using ExecInfo = duckdb_v2_scalar_function_exec_info_handle;

Result<std::vector<duckdb_v2_vector_view>> argument_views(ExecInfo info) {
  idx_t fixed = 0;
  idx_t variadic = 0;
  idx_t named = 0;
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_exec_get_arg_count, info, &fixed, &variadic, &named, &named));
  std::vector<duckdb_v2_vector_view> views(fixed + variadic);
  for (idx_t i = 0; i < views.size(); ++i) {
    duckdb_v2_vector_handle vector = nullptr;
    STROM_TRY(STROM_DUCKDB_CALL(scalar_function_exec_get_arg, info, i, &vector));
    STROM_TRY(STROM_DUCKDB_CALL(vector_flatten, vector));
    STROM_TRY(STROM_DUCKDB_CALL(vector_get_view, vector, &views[i]));
  }
  return views;
}

Status run_host_function(ExecInfo info) {
  const std::vector<duckdb_v2_vector_view> views = STROM_TRY(argument_views(info));
  idx_t rows = 0;
  duckdb_v2_vector_handle result = nullptr;
  duckdb_v2_arena_handle arena = nullptr;
  void* cells = nullptr;
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_exec_get_row_count, info, &rows));
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_exec_get_result, info, &result));
  STROM_TRY(STROM_DUCKDB_CALL(vector_set_size, result, rows));
  STROM_TRY(STROM_DUCKDB_CALL(vector_get_data_mutable, result, &cells));
  STROM_TRY(STROM_DUCKDB_CALL(vector_get_arena, result, &arena));
  std::vector<std::optional<std::string_view>> arguments(views.size() - 1);
  const HostFunction* function = nullptr;
  for (idx_t row = 0; row < rows; ++row) {
    const std::string_view name = text_cell(views.front(), row).value_or("");
    if (function == nullptr || function->name != name) function = find_host_function(name);
    if (function == nullptr || arguments.size() < function->arguments)
      return raised("42883",
                    fmt::format("{} has no function {} with these arguments", kHostFunction, excerpt(name)));
    for (size_t i = 0; i < arguments.size(); ++i) arguments[i] = text_cell(views[i + 1], row);
    const bool is_called = function->takes_nulls ||
                           std::ranges::all_of(arguments, [](const auto& own) { return own.has_value(); });
    std::optional<std::string> text;
    if (is_called) text = STROM_TRY(function->call(arguments));
    // A function that was given arbitrary text may have cut a character.
    if (text && !is_utf8(*text)) return raised("22021", "invalid byte sequence for encoding \"UTF8\"");
    STROM_TRY(store_text_cell(arena, text ? std::string_view(*text) : "",
                              static_cast<duckdb_v2_bytes*>(cells)[row]));
    if (!text) STROM_TRY(STROM_DUCKDB_CALL(vector_set_null, result, row));
  }
  return {};
}

// The catalog does not learn of an error, because DuckDB ignores one in a constant that no row needs.
void on_host_chunk(ExecInfo info, duckdb_v2_context_handle, DuckdbErrorOut error) {
  const Status status = run_host_function(info);
  if (status.ok()) return;
  const Error own = status.code() == kRaised
                        ? status.error()
                        : raised(pgwire::sqlstate_of(status.error()), status.error().message);
  const duckdb_v2_str text = duckdb_text(own.message);
  STROM_DUCKDB(error_info_set_code)(*error, DUCKDB_V2_ERROR_INPUT_INVALID);
  STROM_DUCKDB(error_info_set_text)(*error, &text);
}

}  // namespace

Status register_host_function(duckdb_v2_connection_handle connection) {
  const duckdb_v2_str name = duckdb_text(kHostFunction);
  duckdb_v2_factory_handle factory = nullptr;
  duckdb_v2_function_signature_handle signature = nullptr;
  auto function = STROM_DUCKDB_OWNER(scalar_function);
  auto type = STROM_DUCKDB_OWNER(logical_type);
  STROM_TRY(STROM_DUCKDB_CALL(connection_get_factory, connection, &factory));
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_create, factory, function.out()));
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_set_name, function.get(), &name));
  STROM_TRY(STROM_DUCKDB_CALL(factory_create_type_from_id, factory, DUCKDB_V2_LOGICAL_TYPE_ID_VARCHAR,
                              nullptr, nullptr, idx_t{0}, type.out()));
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_get_signature, function.get(), &signature));
  for (const auto& [parameter, kind] :
       {std::pair("name", DUCKDB_V2_FUNCTION_PARAMETER_KIND_POSITIONAL_ONLY),
        std::pair("arguments", DUCKDB_V2_FUNCTION_PARAMETER_KIND_POSITIONAL_VARIADIC)}) {
    const duckdb_v2_str text = duckdb_text(parameter);
    STROM_TRY(
        STROM_DUCKDB_CALL(function_signature_add_parameter, signature, &text, type.get(), nullptr, kind));
  }
  STROM_TRY(STROM_DUCKDB_CALL(function_signature_set_return_type, signature, type.get()));
  for (const auto& [key, value] :
       {std::pair(DUCKDB_V2_FUNCTION_PROPERTY_NULL_HANDLING,
                  DUCKDB_V2_FUNCTION_PROPERTY_NULL_HANDLING_SPECIAL),
        std::pair(DUCKDB_V2_FUNCTION_PROPERTY_FALLIBILITY, DUCKDB_V2_FUNCTION_PROPERTY_FALLIBILITY_FALLIBLE)})
    STROM_TRY(STROM_DUCKDB_CALL(scalar_function_set_property, function.get(), key, value));
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_set_exec_callback, function.get(), on_host_chunk));
  return STROM_DUCKDB_CALL(connection_register_scalar_function, connection, function.get());
}

}  // namespace strom::sql::postgres
