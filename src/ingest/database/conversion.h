// Converting a source's values to another column type, without ever rounding or cutting one. Pure. Usage:
// docs/reference/ingest.md.
#pragma once

#include "ingest/source.h"

namespace strom::ingest::database {

// Whether the type is an integer or DECIMAL.
bool is_exact_number(const model::DataType& type);
// Whether every value of `from` has a value of its own in `to`.
bool holds_all(const model::DataType& from, const model::DataType& to);
// Whether --column-type may ask for this conversion, in which some values may not fit.
bool is_convertible(const model::DataType& from, const model::DataType& to);

// Returns nothing if `to` has no equal value. A number equals a FLOAT or DOUBLE that prints the same digits.
std::optional<format::Value> convert_value(const format::Value& value, const model::DataType& from,
                                           const model::DataType& to);
// Converts a value that `from` could not hold, such as an infinite date or an array of two dimensions.
std::optional<format::Value> convert_invalid(const InvalidValue& value, const model::DataType& from,
                                             const model::DataType& to);

}  // namespace strom::ingest::database
