// How a field goes into a column of another type, and which names a new column may have. Pure; any thread.
#pragma once

#include "ingest/topic/record.h"

namespace strom::ingest::topic {

enum class Fit : uint8_t {
  kSame,
  kConverts,  // with convert_to(), which may refuse a value
  kWidens,    // the column must get the field's type first
  kNone,
};
Fit fit_of(const model::DataType& field, const model::DataType& column);

// Returns the type that must replace a column of integers or decimals, or of arrays of them, to hold the
// field.
std::optional<model::DataType> rescaled_type(const model::DataType& field, const model::DataType& column);

// Fails with kBadRecord unless `to` holds the value exactly.
Result<format::Value> convert_to(format::Value value, const model::DataType& from, const model::DataType& to);

// Fails with kBadRecord if these columns cannot be added.
Status check_new_columns(const Columns& columns, const std::vector<std::string>& names);

// Returns the values by which Debezium marks an unchanged column of each type.
std::vector<format::Value> placeholder_values(const std::string& placeholder);
inline constexpr std::string_view kDefaultPlaceholder = "__debezium_unavailable_value";

}  // namespace strom::ingest::topic
