// The type of a column that several files store with different types. Pure. Written down in
// docs/guides/loading-files.md.
#pragma once

#include "model/data_type.h"

namespace strom::load {

// Stands for a column or field of which only nulls are known. No table can have this type.
inline model::DataType unknown_type() { return model::DataType::of(model::TypeRoot::kChar); }
// Replaces unknown_type() with STRING, at any depth.
model::DataType without_unknown(model::DataType type);

// Returns a type for the values of both, or STRING if there is no other. Fields of rows are united by name.
model::DataType common_type(const model::DataType& a, const model::DataType& b);

}  // namespace strom::load
