#include "sql/write/write_target.h"

#include "sql/query_errors.h"

namespace strom::sql {

Result<std::optional<std::string>> find_target_database(SqlCatalog& catalog, const std::string& name) {
  const auto names = catalog.databases();
  if (!names.ok()) return query_failure(names.error());
  return find_name(*names, name);
}

Result<std::optional<model::TableInfo>> find_target_table(SqlCatalog& catalog, const model::TablePath& path) {
  auto table = catalog.find(path);
  if (!table.ok()) return table.code() == kQueryInvalid ? table.error() : query_failure(table.error());
  if (!table->has_value() || (*table)->path == path) return table;
  const model::TablePath found = (*table)->path;
  const scan::Source& source = catalog.source();
  const auto exact = source.ask(&client::Admin::table, path);
  if (exact.code() == ErrorCode::kAuthorization) {
    return make_error(kQueryDenied, "{}; to change {}, write its name in that case", exact.error().message,
                      found);
  }
  return table;
}

}  // namespace strom::sql
