// Makes JSON functions refuse a BLOB, such as a topic's value. DuckDB would cast it to a JSON string of its
// escapes, in which `value->>'url'` silently finds nothing, and that cast cannot be replaced. So each
// function gets an overload for BLOB that is as good a match as DuckDB's, which makes the call ambiguous.
#pragma once

#include <string>

#include "sql/duckdb_api.h"

namespace strom::sql {

class DuckdbSession;

// Only these overloads have a parameter of this name, so it identifies DuckDB's error.
inline constexpr std::string_view kUndecodedParameter = "undecoded_bytes";
inline constexpr std::string_view kJsonOnBytes =
    "JSON functions need text, but got bytes (BLOB): write decode(value)->>'name', or decode(value[6:]) for "
    "a "
    "registry's JSON Schema records. For Avro and Protobuf, use `strom scan --decode` or a pipeline";

Status refuse_json_on_bytes(duckdb_v2_connection_handle connection);
// Fails if the statement casts bytes to JSON. For each cast, it binds a copy with such a function in its
// place.
Status check_json_casts(DuckdbSession& session, const std::string& text);

}  // namespace strom::sql
