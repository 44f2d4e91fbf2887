// Converts Arrow arrays of any type to values of a column, if nothing is lost. Pure. Written down in
// docs/guides/loading-files.md.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include <arrow/type_fwd.h>

#include "text/cell_text.h"

namespace strom::sql {

// Is offered every array, nested ones too, without dictionary or extension layers. Nullopt leaves the array
// to the usual conversion.
using ConversionOverride = std::function<Result<std::optional<std::vector<format::Value>>>(
    const std::shared_ptr<arrow::Array>&, const model::DataType&)>;

// kCorruptRecord if the type or any value does not fit. Fields of structs are matched by name, or by position
// if they have none. Sets `rounded` if a TIME had digits below a millisecond.
Result<std::vector<format::Value>> arrow_values(const std::shared_ptr<arrow::Array>& array,
                                                const model::DataType& type, const text::CellRules& rules,
                                                bool& rounded, const ConversionOverride& first = {});

// Visits the values that are not null, if the array holds strings, also in a dictionary.
Status for_each_text(const std::shared_ptr<arrow::Array>& array,
                     const std::function<void(std::string_view)>& visit);

// The narrowest column type that holds every value of the Arrow type; kCorruptRecord if there is none.
Result<model::DataType> column_type_of(const arrow::DataType& type);

}  // namespace strom::sql
