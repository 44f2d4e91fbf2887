// Identifiers and type names as PostgreSQL's catalog functions read and print them. Pure; any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "pgwire/types.h"
#include "sql/sql_tokens.h"

namespace strom::sql {

// As quote_ident(): the name has quotes only if it needs them.
std::string pg_identifier(std::string_view name);
// Splits `a."B"` into its parts, and folds those without quotes. It is empty if the text is no such name.
SqlName parse_pg_name(std::string_view text);
// Accepts `int4`, `integer[]`, `numeric(10, 2)`, `pg_catalog._text` and the like.
std::optional<pgwire::Oid> parse_pg_type(std::string_view text);

using PgName = std::pair<std::string, pgwire::Oid>;
// The types that no value on the port has, but that tools name.
const std::vector<PgName>& pg_pseudo_types();
// Drivers recognize a type by the names of its functions. They are the only rows of pg_proc.
const std::vector<PgName>& pg_type_functions();
// Returns the OID of a type's input function. Those for output, receive and send are the next three.
pgwire::Oid pg_input_function(pgwire::Oid type);

}  // namespace strom::sql
