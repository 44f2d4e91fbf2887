#include "sql/write/view_names.h"

#include "sql/write/write_control.h"
#include "sql/write/write_target.h"

namespace strom::sql {

void print_view_notice(const SqlCatalog& catalog, const std::string& text) {
  if (catalog.source().warn) catalog.source().warn(text);
}

Error view_failure(const Error& error) { return error.code == kQueryInvalid ? error : write_failure(error); }

Status make_room_for_table(SqlCatalog& catalog, const model::TablePath& path) {
  const auto withdrawn = catalog.session_views().withdraw(path);
  if (!withdrawn.ok()) return in_context(view_failure(withdrawn.error()), "view {} already exists", path);
  if (*withdrawn) {
    print_view_notice(catalog,
                      fmt::format("view {0} is temporary from now on, because a table takes its name; "
                                  "write strom.{0} to read the table",
                                  path));
    return {};
  }
  // The coordinator refuses the table too, but IF NOT EXISTS would take that for success.
  const auto view = catalog.find_view(path);
  if (!view.ok() || !*view) return {};
  return make_error(kQueryInvalid, "view {0} already exists; choose another name, or run DROP VIEW {0}",
                    (*view)->path);
}

// The drop itself reports any view that stays.
void make_room_for_drop(SqlCatalog& catalog, const std::string& database) {
  if (catalog.session_views().empty()) return;
  const auto tables = catalog.source().ask(&client::Admin::list_tables, database);
  if (tables.ok() && tables->empty()) (void)catalog.session_views().withdraw_all(database);
}

}  // namespace strom::sql
