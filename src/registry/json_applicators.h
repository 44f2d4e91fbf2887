// Which subschemas of a JSON Schema apply to a value, and to its properties and items. Internal to this
// module. Pure; any thread.
#pragma once

#include <optional>
#include <vector>

#include "registry/schema_json.h"

namespace strom::registry {

// Returns the schemas of an array's first items.
const Json& tuple_of(const Json& schema);
// Returns the schema of the items after those, or null.
const Json& further_items(const Json& schema);

// A subschema that applies to the same value as its parent, but not to every such value.
struct Branch {
  std::string_view keyword;
  std::string_view property;  // of a dependent schema
  const Json* schema;
};
std::vector<Branch> branches_of(const Json& schema);

// Searches `text` for a regular expression, in polynomial time. Returns nothing if the expression is too long
// or not supported, or if the answer could depend on the encoding of non-ASCII characters.
std::optional<bool> matches_pattern(const std::string& pattern, std::string_view text);

}  // namespace strom::registry
