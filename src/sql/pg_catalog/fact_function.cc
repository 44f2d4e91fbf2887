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

std::optional<std::string_view> fact_argument(const duckdb_v2_vector_view& view, idx_t row) {
  const idx_t at = view.sel != nullptr ? view.sel[row] : row;
  if (view.validity != nullptr && (view.validity[at / 64] >> (at % 64) & 1) == 0) return std::nullopt;
  const auto& text = static_cast<const duckdb_v2_bytes*>(view.data)[at].value;
  const bool is_inlined = text.inlined.length <= sizeof(text.inlined.inlined);
  return std::string_view(is_inlined ? text.inlined.inlined : text.pointer.ptr, text.inlined.length);
}

Status store_fact(duckdb_v2_arena_handle arena, std::string_view text, duckdb_v2_bytes& cell) {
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
    const auto kind = fact_argument(arguments[0], row);
    const auto subject = fact_argument(arguments[1], row);
    const std::string_view detail = fact_argument(arguments[2], row).value_or("");
    const PgFact fact =
        kind && subject ? pg_fact(sources.objects, *kind, *subject, detail) : std::optional<std::string>();
    if (!fact.ok()) return fact.code() == kQueryInvalid ? sources.catalog.refuse(fact.error()) : fact.error();
    STROM_TRY(store_fact(arena, fact->value_or(""), static_cast<duckdb_v2_bytes*>(cells)[row]));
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
                              ClusterObjects& objects) {
  const duckdb_v2_str name = duckdb_text("strom_pg_fact");
  duckdb_v2_factory_handle factory = nullptr;
  auto function = STROM_DUCKDB_OWNER(scalar_function);
  STROM_TRY(STROM_DUCKDB_CALL(connection_get_factory, connection, &factory));
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_create, factory, function.out()));
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_set_name, function.get(), &name));
  STROM_TRY(declare_fact_signature(factory, function.get()));
  for (const auto& [key, value] :
       {std::pair(DUCKDB_V2_FUNCTION_PROPERTY_STABILITY,
                  DUCKDB_V2_FUNCTION_PROPERTY_STABILITY_CONSISTENT_WITHIN_QUERY),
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
