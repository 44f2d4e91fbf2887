#include "sql/json_on_bytes.h"

#include "base/strings.h"

namespace strom::sql {

namespace {

// DuckDB's overloads of these functions take JSON, and then the second type unless that is empty.
constexpr std::string_view kJsonExtractors =
    "->> json_extract json_extract_string json_extract_path json_extract_path_text json_value";
constexpr std::pair<std::string_view, std::string_view> kJsonOverloads[] = {
    {kJsonExtractors, "VARCHAR"},
    {kJsonExtractors, "BIGINT"},
    {kJsonExtractors, "VARCHAR[]"},
    {"json_keys json_type json_array_length json_exists json_contains json_transform from_json", "VARCHAR"},
    {"json_keys json_type json_array_length json_valid json_structure json_pretty", ""}};

void on_json_of_bytes(duckdb_v2_scalar_function_exec_info_handle, duckdb_v2_context_handle,
                      duckdb_v2_error_info_handle* error) {
  const duckdb_v2_str text = duckdb_text(kJsonOnBytes);
  STROM_DUCKDB(error_info_set_code)(*error, DUCKDB_V2_ERROR_INPUT_INVALID);
  STROM_DUCKDB(error_info_set_text)(*error, &text);
}

struct BytesOverload {
  duckdb_v2_connection_handle connection;
  duckdb_v2_factory_handle factory;
  duckdb_v2_logical_type_handle bytes;
  duckdb_v2_logical_type_handle second;  // may be null

  Status add(std::string_view function_name) const {
    const duckdb_v2_str name = duckdb_text(function_name);
    duckdb_v2_function_signature_handle signature = nullptr;
    auto function = STROM_DUCKDB_OWNER(scalar_function);
    STROM_TRY(STROM_DUCKDB_CALL(scalar_function_create, factory, function.out()));
    STROM_TRY(STROM_DUCKDB_CALL(scalar_function_set_name, function.get(), &name));
    STROM_TRY(STROM_DUCKDB_CALL(scalar_function_get_signature, function.get(), &signature));
    for (const auto& [parameter, type] :
         {std::pair(kUndecodedParameter, bytes), std::pair(std::string_view("path"), second)}) {
      if (type == nullptr) continue;
      const duckdb_v2_str text = duckdb_text(parameter);
      STROM_TRY(STROM_DUCKDB_CALL(function_signature_add_parameter, signature, &text, type, nullptr,
                                  DUCKDB_V2_FUNCTION_PARAMETER_KIND_POSITIONAL_ONLY));
    }
    STROM_TRY(STROM_DUCKDB_CALL(function_signature_set_return_type, signature, bytes));
    STROM_TRY(STROM_DUCKDB_CALL(scalar_function_set_exec_callback, function.get(), on_json_of_bytes));
    return STROM_DUCKDB_CALL(connection_register_scalar_function, connection, function.get());
  }
};

}  // namespace

Status refuse_json_on_bytes(duckdb_v2_connection_handle connection) {
  duckdb_v2_factory_handle factory = nullptr;
  auto bytes = STROM_DUCKDB_OWNER(logical_type);
  STROM_TRY(STROM_DUCKDB_CALL(connection_get_factory, connection, &factory));
  STROM_TRY(STROM_DUCKDB_CALL(factory_create_type_from_id, factory, DUCKDB_V2_LOGICAL_TYPE_ID_BLOB, nullptr,
                              nullptr, idx_t{0}, bytes.out()));
  for (const auto& [names, second_name] : kJsonOverloads) {
    auto second = STROM_DUCKDB_OWNER(logical_type);
    const duckdb_v2_str text = duckdb_text(second_name);
    if (!second_name.empty())
      STROM_TRY(STROM_DUCKDB_CALL(factory_create_type_from_text, factory, &text, second.out()));
    const BytesOverload overload{connection, factory, bytes.get(), second.get()};
    for (const std::string_view name : split(names, ' ')) STROM_TRY(overload.add(name));
  }
  return {};
}

}  // namespace strom::sql
