#include "sql/rewrite/catalog_queries.h"

#include <array>

#include <fmt/format.h>

namespace strom::sql {

namespace {

struct InformationView {
  std::string_view name;
  bool of_tables;  // It has the columns of kTableNameColumns.
  bool of_keys;    // It has the columns of kKeyNameColumns.
  std::string_view rest;
};

constexpr std::string_view kTableNameColumns =
    "'strom' AS table_catalog, database_name AS table_schema, table_name,";
constexpr std::string_view kKeyNameColumns =
    "'strom' AS constraint_catalog, database_name AS constraint_schema, "
    "table_name || '_pkey' AS constraint_name,";

constexpr std::array<InformationView, 7> kInformationViews{{
    {"schemata", false, false,
     "'strom' AS catalog_name, database_name AS schema_name FROM strom_catalog('databases')"},
    {"tables", true, false,
     "table_type, if(table_type = 'VIEW', 'NO', 'YES') AS is_insertable_into, 'NO' AS is_typed, "
     "comment AS TABLE_COMMENT FROM strom_catalog('tables')"},
    {"views", true, false,
     "definition AS view_definition, 'NONE' AS check_option, 'NO' AS is_updatable, 'NO' AS "
     "is_insertable_into "
     "FROM strom_catalog('tables') WHERE table_type = 'VIEW'"},
    {"columns", true, false,
     "column_name, ordinal AS ordinal_position, if(nullable, 'YES', 'NO') AS is_nullable, data_type, "
     "length AS character_maximum_length, numeric_precision, radix AS numeric_precision_radix, "
     "numeric_scale, "
     "time_precision AS datetime_precision, auto_increment AS is_identity, 'NEVER' AS is_generated, "
     "comment AS COLUMN_COMMENT FROM strom_catalog('columns')"},
    {"table_constraints", true, true,
     "'PRIMARY KEY' AS constraint_type, 'NO' AS is_deferrable, 'NO' AS initially_deferred, 'YES' AS "
     "enforced, "
     "'YES' AS nulls_distinct FROM strom_catalog('tables') WHERE primary_key IS NOT NULL"},
    {"key_column_usage", true, true,
     "column_name, key_ordinal AS ordinal_position FROM strom_catalog('columns') WHERE key_ordinal > 0"},
    {"constraint_column_usage", true, true,
     "column_name, 'PRIMARY KEY' AS constraint_type, 'PRIMARY KEY(' || primary_key || ')' AS constraint_text "
     "FROM strom_catalog('columns') WHERE key_ordinal > 0"},
}};

std::string tables_query(const std::string& database) {
  return fmt::format("SELECT table_name AS name FROM strom_catalog('names', name := {}) ORDER BY ALL",
                     string_literal(database));
}

std::string describe_query(const ClusterTable& table) {
  return fmt::format(
      "SELECT column_name, data_type AS column_type, if(nullable, 'YES', 'NO') AS \"null\", "
      "if(key_ordinal > 0, 'PRI', NULL) AS \"key\", NULL::VARCHAR AS \"default\", comment AS extra "
      "FROM strom_catalog('columns', name := {}) ORDER BY ordinal",
      string_literal(table.database + "." + table.name));
}

// Answers SHOW DATABASES, SHOW SCHEMAS and SHOW TABLES.
std::optional<std::string> listing_query(const SqlName& name, const std::optional<std::string>& current) {
  if (name.size() != 1) return std::nullopt;
  if (equal_ignoring_case(name[0], "databases"))
    return "SELECT database_name AS name FROM strom_catalog('databases') ORDER BY ALL";
  if (equal_ignoring_case(name[0], "tables") && current) return tables_query(*current);
  if (!equal_ignoring_case(name[0], "schemas")) return std::nullopt;
  return fmt::format(
      "SELECT database_name, schema_name, \"current\" AND {} AS \"current\" FROM (SHOW SCHEMAS) UNION ALL "
      "SELECT 'strom', database_name, database_name = {} FROM strom_catalog('databases') ORDER BY ALL",
      !current, string_literal(current.value_or("")));
}

}  // namespace

Result<std::optional<std::string>> query_of_command(const CatalogCommand& command, NameResolver& resolver) {
  using Kind = CatalogCommand::Kind;
  using Query = std::optional<std::string>;
  if (command.kind == Kind::kAllTables)
    return Query(
        "SELECT database_name AS database, table_name AS name FROM strom_catalog('names') ORDER BY ALL");
  if (command.kind == Kind::kTablesFrom) {
    const std::optional<std::string> database = STROM_TRY(resolver.database(command.name));
    return database ? Query(tables_query(*database)) : Query();
  }
  Query listing = listing_query(command.name, resolver.current_database());
  if (listing && command.kind == Kind::kShow) return listing;
  const std::optional<ClusterTable> table = STROM_TRY(resolver.table(command.name));
  return table ? Query(describe_query(*table)) : listing;
}

std::optional<std::string> query_of_information_schema(const SqlName& name,
                                                       const std::vector<std::string>& copies) {
  if (name.size() < 2 || name.size() > 3 || !equal_ignoring_case(name[name.size() - 2], "information_schema"))
    return std::nullopt;
  for (const InformationView& view : kInformationViews) {
    if (!equal_ignoring_case(view.name, name.back())) continue;
    std::string filter;
    if (view.of_tables && !copies.empty()) {
      filter = fmt::format(
          " WHERE NOT (table_catalog = 'memory' AND table_schema = 'main' AND list_contains({}, "
          "lower(table_name)))",
          list_literal(copies));
    }
    return fmt::format("SELECT * FROM system.information_schema.{}{} UNION ALL BY NAME SELECT {} {} {}",
                       view.name, filter, view.of_tables ? kTableNameColumns : "",
                       view.of_keys ? kKeyNameColumns : "", view.rest);
  }
  return std::nullopt;
}

}  // namespace strom::sql
