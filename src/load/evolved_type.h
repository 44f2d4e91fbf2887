// The type that a column gets for a file's values, and what becomes of its stored values. Pure. Written down
// in docs/formats/input-files.md.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "format/row/value.h"
#include "model/data_type.h"

namespace strom::load {

// Returns the positions of the fields and children that lead from `whole` to the object `part`, such as
// "/1/0". The path of `whole` itself is empty.
std::optional<std::string> part_path(const model::DataType& whole, const model::DataType& part);

// Returns a type for the values of both, or `column` if no rule gives another. Fields of a ROW keep their
// positions. A number becomes a STRING only if its path is among `zeros`, since other text is more likely a
// mistake. `path` is that of `column`.
model::DataType evolved_type(const model::DataType& column, const model::DataType& field,
                             const std::set<std::string>& zeros, const std::string& path = "");

// `to` has evolved from `from`. Fails with kCorruptRecord unless it holds the value exactly.
Result<format::Value> evolved_value(format::Value value, const model::DataType& from,
                                    const model::DataType& to);

}  // namespace strom::load
