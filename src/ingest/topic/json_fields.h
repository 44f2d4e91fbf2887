// What the three JSON formats share: reading a document with a shape, and without one. Errors are kBadRecord.
// Pure; any thread.
#pragma once

#include "ingest/topic/shape.h"
#include "json/object.h"
#include "text/json_value.h"

namespace strom::ingest::topic {

using json::text_member;
using text::Json;

Result<Json> parse_document(std::string_view text);
ConnectParameters text_members(const Json& object);

// Adds the fields of a value that no schema describes. A null adds nothing.
Status add_untyped(const std::string& name, const Json& json, const Columns& columns, size_t depth,
                   Record& record);

struct TypedReading {
  bool skips_undeclared = false;  // Otherwise a field that the shape lacks is an error.
  DecodeBudget budget = {};
};
// Returns the raw value of a node.
Result<format::Value> read_typed(const Shape& shape, size_t index, const Json& json, TypedReading& reading);

}  // namespace strom::ingest::topic
