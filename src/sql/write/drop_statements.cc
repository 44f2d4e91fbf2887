#include "sql/write/drop_statements.h"

#include "admin/drop_notices.h"
#include "base/display_text.h"
#include "sql/query_errors.h"
#include "sql/write/write_control.h"

namespace strom::sql {

namespace {

Status run_drop(const scan::Source& source, const ClusterStatement& statement, const DropStatement& drop) {
  const bool of_table = statement.head.verb == StatementHead::Verb::kDropTable;
  if (of_table && !statement.table) return {};
  const client::DropOptions options{
      statement.head.conditional ? client::IfMissing::kIgnore : client::IfMissing::kFail, drop.purge};
  const auto outcome = of_table ? ask_connection(source, client::drop_table, statement.path, options)
                                : ask_connection(source, client::drop_database, statement.path.database,
                                                 drop.cascade, options);
  if (!outcome.ok()) return write_failure(outcome.error());
  if (of_table || drop.cascade)
    print_notices(source, admin::drop_notices(*outcome, drop.purge, "UNDROP TABLE"));
  return {};
}

// As for other tables, case matters only if several names match.
Result<model::TablePath> dropped_spelling(const scan::Source& source, const model::TablePath& path) {
  const auto tables = ask_connection(source, client::list_dropped_tables, std::optional<std::string>());
  if (!tables.ok()) return write_failure(tables.error());
  std::vector<std::string> names;
  for (const client::DroppedTable& table : *tables) {
    if (names.empty() || names.back() != table.path.to_string()) names.push_back(table.path.to_string());
  }
  const std::optional<std::string> name = STROM_TRY(find_name(names, path.to_string()));
  for (const client::DroppedTable& table : *tables) {
    if (table.path.to_string() == name) return table.path;
  }
  return path;
}

Status run_undrop(const scan::Source& source, const model::TablePath& written,
                  const UndropStatement& undrop) {
  const model::TablePath path = STROM_TRY(dropped_spelling(source, written));
  const auto undropped = ask_connection(source, client::undrop_table, path,
                                        client::UndropOptions{undrop.id, undrop.accept_loss});
  if (!undropped.ok()) return write_failure(undropped.error());
  print_notices(source, admin::undrop_notices(*undropped));
  return {};
}

}  // namespace

Status drop_or_undrop(SqlCatalog& catalog, const ClusterStatement& statement) {
  if (const auto* undrop = std::get_if<UndropStatement>(&statement.body))
    return run_undrop(catalog.source(), statement.path, *undrop);
  return run_drop(catalog.source(), statement, std::get<DropStatement>(statement.body));
}

void print_notices(const scan::Source& source, const std::vector<std::string>& notices) {
  if (!source.warn) return;
  for (const std::string& notice : notices) source.warn(notice);
}

}  // namespace strom::sql
