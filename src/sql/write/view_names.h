// What the statements on tables and on views share, since both take the same names. Lives on: the engine's
// thread.
#pragma once

#include "sql/statement_hook.h"

namespace strom::sql {

void print_view_notice(const SqlCatalog& catalog, const std::string& text);
// Keeps an error of the code kQueryInvalid, and passes any other to write_failure().
Error view_failure(const Error& error);

// Frees the name for a new table. A view that the session has stored becomes temporary, and any other one is
// an error.
Status make_room_for_table(SqlCatalog& catalog, const model::TablePath& path);
// Drops the views that the session has stored in a database without tables, which is about to be dropped.
void make_room_for_drop(SqlCatalog& catalog, const std::string& database);

}  // namespace strom::sql
