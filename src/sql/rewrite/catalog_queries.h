// The queries over strom_catalog() that answer SHOW, DESCRIBE and information_schema. Pure; any thread.
#pragma once

#include <optional>
#include <string>

#include "sql/rewrite/outline.h"
#include "sql/rewrite/rewrite.h"

namespace strom::sql {

// Nullopt if the command is left to DuckDB.
Result<std::optional<std::string>> query_of_command(const CatalogCommand& command, NameResolver& resolver);
// DuckDB's rows of a view of information_schema together with the cluster's. Nullopt for any other name, and
// for a view to which the cluster adds nothing. `copies` is NameResolver::view_copies(); they are listed only
// as the cluster's.
std::optional<std::string> query_of_information_schema(const SqlName& name,
                                                       const std::vector<std::string>& copies = {});

}  // namespace strom::sql
