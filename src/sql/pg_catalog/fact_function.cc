#include "sql/pg_catalog/fact_function.h"

#include <algorithm>
#include <array>

#include "sql/duckdb_callbacks.h"
#include "sql/pg_catalog/facts.h"
#include "sql/query_errors.h"

namespace strom::sql {

namespace {

constexpr auto kFactParameters = std::to_array<std::string_view>({"kind", "subject", "detail"});

struct FactSources {
  SqlCatalog& catalog;
  ClusterObjects& objects;
};

Status answer_facts(duckdb_v2_scalar_function_exec_info_handle info, const FactSources& sources) {
  std::array<duckdb_v2_vector_view, kFactParameters.size()> arguments{};
  for (idx_t i = 0; i < arguments.size(); ++i) {
    duckdb_v2_vector_handle vector = nullptr;
    STROM_TRY(STROM_DUCKDB_CALL(scalar_function_exec_get_arg, info, i, &vector));
    STROM_TRY(STROM_DUCKDB_CALL(vector_flatten, vector));
    STROM_TRY(STROM_DUCKDB_CALL(vector_get_view, vector, &arguments.at(i)));
  }
  idx_t rows = 0;
  duckdb_v2_vector_handle result = nullptr;
  duckdb_v2_arena_handle arena = nullptr;
  void* cells = nullptr;
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_exec_get_row_count, info, &rows));
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_exec_get_result, info, &result));
  STROM_TRY(STROM_DUCKDB_CALL(vector_set_size, result, rows));
  STROM_TRY(STROM_DUCKDB_CALL(vector_get_data_mutable, result, &cells));
  STROM_TRY(STROM_DUCKDB_CALL(vector_get_arena, result, &arena));
  for (idx_t row = 0; row < rows; ++row) {
    const auto kind = text_cell(arguments[0], row);
    const auto subject = text_cell(arguments[1], row);
    const std::string_view detail = text_cell(arguments[2], row).value_or("");
    const PgFact fact =
        kind && subject ? pg_fact(sources.objects, *kind, *subject, detail) : std::optional<std::string>();
    if (!fact.ok()) return fact.code() == kQueryInvalid ? sources.catalog.refuse(fact.error()) : fact.error();
    STROM_TRY(store_text_cell(arena, fact->value_or(""), static_cast<duckdb_v2_bytes*>(cells)[row]));
    if (!fact->has_value()) STROM_TRY(STROM_DUCKDB_CALL(vector_set_null, result, row));
  }
  return {};
}

void on_fact_chunk(duckdb_v2_scalar_function_exec_info_handle info, duckdb_v2_context_handle,
                   DuckdbErrorOut error) {
  const auto& sources = state_of<FactSources>(STROM_DUCKDB(scalar_function_exec_get_user_data), info);
  report(answer_facts(info, sources), sources.catalog, error);
}

Status declare_fact_signature(duckdb_v2_factory_handle factory, duckdb_v2_scalar_function_handle function) {
  duckdb_v2_function_signature_handle signature = nullptr;
  auto type = STROM_DUCKDB_OWNER(logical_type);
  const duckdb_v2_str varchar = duckdb_text("VARCHAR");
  STROM_TRY(STROM_DUCKDB_CALL(factory_create_type_from_text, factory, &varchar, type.out()));
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_get_signature, function, &signature));
  for (const std::string_view name : kFactParameters) {
    const duckdb_v2_str text = duckdb_text(name);
    STROM_TRY(STROM_DUCKDB_CALL(function_signature_add_parameter, signature, &text, type.get(), nullptr,
                                DUCKDB_V2_FUNCTION_PARAMETER_KIND_POSITIONAL_ONLY));
  }
  return STROM_DUCKDB_CALL(function_signature_set_return_type, signature, type.get());
}

}  // namespace

Status register_fact_function(duckdb_v2_connection_handle connection, SqlCatalog& catalog,
                              ClusterObjects& objects, bool is_action) {
  const duckdb_v2_str name = duckdb_text(is_action ? "strom_pg_action" : "strom_pg_fact");
  duckdb_v2_factory_handle factory = nullptr;
  auto function = STROM_DUCKDB_OWNER(scalar_function);
  STROM_TRY(STROM_DUCKDB_CALL(connection_get_factory, connection, &factory));
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_create, factory, function.out()));
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_set_name, function.get(), &name));
  STROM_TRY(declare_fact_signature(factory, function.get()));
  for (const auto& [key, value] :
       {std::pair(DUCKDB_V2_FUNCTION_PROPERTY_STABILITY,
                  is_action ? DUCKDB_V2_FUNCTION_PROPERTY_STABILITY_VOLATILE
                            : DUCKDB_V2_FUNCTION_PROPERTY_STABILITY_CONSISTENT_WITHIN_QUERY),
        std::pair(DUCKDB_V2_FUNCTION_PROPERTY_NULL_HANDLING,
                  DUCKDB_V2_FUNCTION_PROPERTY_NULL_HANDLING_SPECIAL),
        std::pair(DUCKDB_V2_FUNCTION_PROPERTY_FALLIBILITY, DUCKDB_V2_FUNCTION_PROPERTY_FALLIBILITY_FALLIBLE)})
    STROM_TRY(STROM_DUCKDB_CALL(scalar_function_set_property, function.get(), key, value));
  STROM_TRY(set_state(STROM_DUCKDB(scalar_function_set_user_data), function.get(),
                      std::make_unique<FactSources>(FactSources{catalog, objects})));
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_set_exec_callback, function.get(), on_fact_chunk));
  return STROM_DUCKDB_CALL(connection_register_scalar_function, connection, function.get());
}

}  // namespace strom::sql
