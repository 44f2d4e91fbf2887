// The work of `strom-lake check-schema`: validates a schema and compares it with earlier versions. Pure; any
// thread. Format: docs/formats/schema-registry.md.
#pragma once

#include "registry/compatibility.h"
#include "registry/schema_json.h"

namespace strom::registry {

// Parses and compares two schemas. An invalid one, or one of another type, is a conflict.
Conflict find_conflict(Reading<SchemaText> schemas, JsonPolicy policy = JsonPolicy::kStrict);

// Returns the response of check_schema() for a candidate that is compared with nothing, as in an import.
// `documents` has its references by ID.
Json check_imported(const Json& document, const Json& documents);

// The request and the response are JSON.
std::string check_schema(std::string_view request);

}  // namespace strom::registry
