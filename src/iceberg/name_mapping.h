// The table property that gives field IDs to the columns of imported files. Pure; any thread.
#pragma once

#include "iceberg/schema.h"
#include "lake/name_mapping.h"

namespace strom::iceberg {

inline constexpr const char* kNameMappingProperty = "schema.name-mapping.default";

// kCorruptRecord.
Result<lake::NameMapping> parse_name_mapping(std::string_view text);

// Returns the property's value for a table that gets this schema, or nullopt if it stays as it is. Each field
// gains its current name. A name never moves to another field, because old files still use it.
std::optional<std::string> updated_name_mapping(const StringMap& properties, const Schema& schema);

}  // namespace strom::iceberg
