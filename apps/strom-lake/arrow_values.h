// Converts Arrow arrays of any type to values of a column, if nothing is lost. Pure. Written down in
// docs/loading-files.md.
#pragma once

#include <memory>
#include <vector>

#include <arrow/type_fwd.h>

#include "cli/load/row_source.h"

namespace strom::app {

// kCorruptRecord if the type or any value does not fit. Fields of structs are matched by name.
Result<std::vector<format::Value>> arrow_values(const std::shared_ptr<arrow::Array>& array,
                                                const model::DataType& type, const text::CellRules& rules,
                                                LoadNotices& notices);

// The narrowest column type that holds every value of the Arrow type; kCorruptRecord if there is none.
Result<model::DataType> column_type_of(const arrow::DataType& type);

}  // namespace strom::app
