// SHOW CREATE TABLE: the inverse of table_definition.h. Pure; any thread. docs/reference/sql.md is the
// manual.
#pragma once

#include <string>

#include "model/table_info.h"

namespace strom::sql {

// Returns a statement that creates an equal table, except that secrets are masked.
std::string create_statement_of(const model::TableInfo& table);

}  // namespace strom::sql
