#include "sql/pg_catalog/pg_catalog.h"

#include <fmt/ranges.h>

#include "sql/pg_catalog/definitions.h"
#include "sql/pg_catalog/fact_function.h"
#include "sql/pg_catalog/facts.h"
#include "sql/pg_catalog/object_rows.h"
#include "sql/query_errors.h"

namespace strom::sql {

Status PgCatalog::register_functions() {
  if (has_functions_) return {};
  STROM_TRY(register_object_rows(session_.connection(), catalog_, objects_));
  for (const bool is_action : {false, true})
    STROM_TRY(register_fact_function(session_.connection(), catalog_, objects_, is_action));
  has_functions_ = true;
  return {};
}

Status PgCatalog::create(const PgDefinition& definition) {
  if (created_.contains(&definition)) return {};
  STROM_TRY(register_functions());
  for (const PgDefinition* used : definition.uses) STROM_TRY(create(*used));
  STROM_TRY(session_.strings(definition.statement));
  created_.insert(&definition);
  return {};
}

Result<std::optional<std::string>> PgCatalog::relation(const SqlName& name) {
  const bool has_database = name.size() == 3 && name.front() == objects_.database();
  const PgDefinition* found = find_pg_definition(SqlName(name.begin() + (has_database ? 1 : 0), name.end()));
  if (found == nullptr || !found->is_relation) return std::optional<std::string>();
  STROM_TRY(create(*found));
  return std::optional(fmt::format("(FROM {})", found->duckdb_name));
}

Result<std::optional<std::string>> PgCatalog::function(const CatalogCall& call) {
  const PgDefinition* found = find_pg_definition(call.name);
  if (found == nullptr) return std::optional<std::string>();
  // Some views, such as pg_timezone_names, are functions as well.
  if (found->is_relation)
    return call.in_from && call.arguments.empty() ? relation(call.name) : std::optional<std::string>();
  STROM_TRY(create(*found));
  std::string sql = fmt::format("{}({})", found->duckdb_name, fmt::join(call.arguments, ", "));
  if (!call.in_from) return std::optional(std::move(sql));
  if (call.name.back() == "_pg_expandarray" || call.name.back() == "pg_options_to_table")
    return std::optional(fmt::format("(SELECT pair.* FROM (SELECT {} AS pair))", sql));
  return std::optional(fmt::format("(SELECT {} AS {})", sql, quoted_name(call.name.back())));
}

bool PgCatalog::is_visible(const SqlName& relation) {
  const auto table = catalog_.reference(relation);
  if (table.code() != ErrorCode::kAuthorization && (!table.ok() || table->has_value())) return true;
  const auto view = catalog_.view(relation);
  return view.ok() ? view->has_value() : view.code() != ErrorCode::kAuthorization;
}

pgwire::Oid PgCatalog::table_oid(const SqlName& table) {
  if (table.size() != 2) return 0;
  const auto found = catalog_.reference(table);
  return found.ok() && *found && (*found)->is_plain() ? pgwire::oid_of_table((*found)->table().table_id) : 0;
}

Result<std::optional<std::vector<std::string>>> PgCatalog::enum_labels(std::string_view name) {
  using Labels = std::optional<std::vector<std::string>>;
  Labels found;
  const std::vector<PgEnum>* all = STROM_TRY(objects_.enums());
  for (const PgEnum& type : *all) {
    if (type.source_name != name) continue;
    if (found && *found != type.labels) return Labels();
    found = type.labels;
  }
  return found;
}

Result<std::string> PgCatalog::oid_of_name(std::string_view type, const std::string& name_sql,
                                           const std::optional<std::string>& literal) {
  if (literal) {
    const PgFact oid = pg_fact(objects_, type, *literal);
    if (!oid.ok()) return oid.code() == kQueryInvalid ? oid.error() : query_failure(oid.error());
    return fmt::format("CAST({} AS BIGINT)", oid->value_or("NULL"));
  }
  STROM_TRY(register_functions());
  return fmt::format("CAST(strom_pg_fact({}, CAST({} AS VARCHAR), '') AS BIGINT)", string_literal(type),
                     name_sql);
}

Result<std::string> PgCatalog::name_of_oid(std::string_view type, const std::string& oid_sql) {
  STROM_TRY(register_functions());
  return fmt::format("strom_pg_fact({}, CAST({} AS VARCHAR), '')",
                     string_literal(fmt::format("name_of_{}", type)), oid_sql);
}

}  // namespace strom::sql
