// Converts Arrow arrays to values of a column for SQL writes, which refuse what a file load would only warn
// of. Pure; any thread. docs/reference/sql.md has the rules.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include <arrow/type_fwd.h>

#include "base/result.h"
#include "format/row/value.h"
#include "model/data_type.h"

namespace strom::sql {

// Whether the type is TIMESTAMP_LTZ or contains one.
bool holds_instants(const model::DataType& type);

// Lets a number be rounded to the digits of a DECIMAL or FLOAT, and a time be truncated to its precision.
struct Rounding {
  bool only_floats = false;
  bool happened = false;  // The conversion sets this.
};

// Every value fits the type, except that it may be null. If `utc` is false, an instant must come with its
// time zone. A text is never rounded, and without `rounding` nothing is. Errors are kQueryInvalid.
// An empty `*lost_zeros` gets the first text, at any depth, whose leading zeros a number does not keep.
Result<std::vector<format::Value>> exact_values(const std::shared_ptr<arrow::Array>& array,
                                                const model::DataType& type, bool utc,
                                                Rounding* rounding = nullptr,
                                                std::string* lost_zeros = nullptr);

}  // namespace strom::sql
