// Identifiers and type names as PostgreSQL's catalog functions read and print them. Pure; any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "pgwire/types.h"
#include "sql/sql_tokens.h"

namespace strom::sql {

// As quote_ident(): the name has quotes only if it needs them.
std::string pg_identifier(std::string_view name);
// Splits `a."B"` into its parts, and folds those without quotes. It is empty if the text is no such name.
SqlName parse_pg_name(std::string_view text);
// Accepts `int4`, `integer[]`, `numeric(10, 2)`, `pg_catalog._text` and the like.
std::optional<pgwire::Oid> parse_pg_type(std::string_view text);

}  // namespace strom::sql
