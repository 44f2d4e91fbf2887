// Column types in Paimon's schema files. Format: docs/formats/paimon.md. Pure; any thread.
#pragma once

#include "model/data_type.h"
#include "paimon/json_fields.h"

namespace strom::paimon {

// Gives the fields of nested rows the IDs after `highest_field_id`, and advances it.
Json type_to_json(const model::DataType& type, int32_t& highest_field_id);
// nullopt for a type that Strom does not have, such as VARIANT.
std::optional<model::DataType> type_from_json(const Json& json);

// Ignores field IDs, comments, the precision of TIME and the nullability of map keys.
bool same_type(const model::DataType& a, const model::DataType& b);

}  // namespace strom::paimon
