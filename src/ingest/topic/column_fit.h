// How a field goes into a column of another type, by the rules of model/column_fit.h. Pure; any thread.
#pragma once

#include "ingest/topic/record.h"
#include "model/column_fit.h"

namespace strom::ingest::topic {

using model::Fit;
using model::fit_of;

// Fails with kBadRecord unless `to` holds the value exactly.
Result<format::Value> convert_to(format::Value value, const model::DataType& from, const model::DataType& to);

// Returns the values by which Debezium marks an unchanged column of each type.
std::vector<format::Value> placeholder_values(const std::string& placeholder);
inline constexpr std::string_view kDefaultPlaceholder = "__debezium_unavailable_value";

}  // namespace strom::ingest::topic
