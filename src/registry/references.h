// Follows a schema's references through a registry. Pure; any thread.
#pragma once

#include <functional>

#include "registry/schema_json.h"
#include "registry/schema_text.h"

namespace strom::registry {

inline constexpr size_t kMaxReferencedSchemas = 200;
inline constexpr size_t kMaxResolvedBytes = 16 << 20;

// Returns the document that an entry of `references` names.
using FetchReference = std::function<Result<Json>(const Json& reference)>;

// A document has the shape of the REST API: {"schemaType", "schema", "references": [{"name", ...}]}.
// References with the same name must have the same text. Fails with kCorruptRecord, or as `fetch` does.
Result<SchemaText> resolve_references(const Json& document, const FetchReference& fetch);
// The same for references with an "id", which is a key of the object `documents`.
Result<SchemaText> resolve_by_id(const Json& document, const Json& documents);

}  // namespace strom::registry
