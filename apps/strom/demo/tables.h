// Creates the demo's tables, or finds those of an earlier run and reads them back. A custom property marks
// what the demo created; it writes to no other table and alters none. Lives on: the command's thread.
#pragma once

#include <string>

#include "cli/session.h"
#include "strom/demo/shop.h"

namespace strom::app::demo {

using Tables = PerTable<model::TableInfo>;

// Creates the database and the tables that are missing. If the server has no lake, it warns and creates them
// without one. kTableAlreadyExist, before anything is created: a table is not the demo's, or its columns
// were changed other than by adding some.
Result<Tables> prepare_tables(Session& session, const std::string& database);
// Loads the stored rows into `shop`. Fails if another process is writing to the tables.
Status restore_shop(Session& session, const Tables& tables, Shop& shop);
// Whether the demo created the database, and it holds no other tables. False if the server does not tell.
bool owns_database(Session& session, const std::string& database, async::Duration timeout);

}  // namespace strom::app::demo
