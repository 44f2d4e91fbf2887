// Compares the keywords of two JSON Schemas that hold no subschema. Internal to this module. Pure; any
// thread.
#pragma once

#include "registry/compatibility.h"
#include "registry/schema_json.h"

namespace strom::registry {

// `type` is one of kJsonTypes, with "number" standing for the numbers that are not integers. The schemas are
// parts of a JsonSchema.

std::string_view json_type_of(const Json& value);

// Returns the limit and whether it is exclusive. An upper limit is negated, so a greater pair is always
// stricter.
std::pair<long double, bool> numeric_bound(const Json& schema, bool lower);

// Whether `type`, `enum` and `const` admit any value of this type.
bool admits_type(const Json& schema, std::string_view type);

// Finds a keyword of the reader that may reject a value of this type which the writer's keywords admit.
Conflict find_keyword_conflict(Reading<Json> schemas, std::string_view type);

}  // namespace strom::registry
