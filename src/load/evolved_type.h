// The type that a column gets for a file's values, and what becomes of its stored values. Pure. Written down
// in docs/formats/input-files.md.
#pragma once

#include "format/row/value.h"
#include "model/data_type.h"

namespace strom::load {

// Returns a type for the values of both, or `column` if no rule gives another. Fields of a ROW keep their
// positions. A number becomes a STRING only if `keeps_zeros` is set, since other text is more likely a
// mistake.
model::DataType evolved_type(const model::DataType& column, const model::DataType& field, bool keeps_zeros);

// `to` has evolved from `from`. Fails with kCorruptRecord unless it holds the value exactly.
Result<format::Value> evolved_value(format::Value value, const model::DataType& from,
                                    const model::DataType& to);

}  // namespace strom::load
