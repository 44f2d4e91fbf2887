// What the aggregation functions make of two values. One function of model/aggregate_function.h, one branch
// here. Internal to merge/. Pure; any thread. Rules: docs/formats/changelog.md. Upstream counterpart:
// kv/rowmerger/aggregate/functions.
#pragma once

#include "base/result.h"
#include "format/row/row_layout.h"
#include "model/aggregate_function.h"

namespace strom::kv {

struct AggregatedColumn {
  model::Aggregate aggregate;
  model::DataType type;
};

// Returns a negative number, zero or a positive number as `a` is below, equal to or above `b`. Neither is
// null, and their type is one that `max` takes. kCorruptRecord if one of them can't be read.
Result<int> compare_fields(const model::DataType& type, format::RowFormat format, format::FieldBytes a,
                           format::FieldBytes b);

// Returns `old`, `input`, null, or a value that is in `made`, whose contents are replaced. kCorruptRecord:
// one of them can't be read.
Result<format::FieldBytes> aggregate_field(const AggregatedColumn& column, format::RowFormat format,
                                           format::FieldBytes old, format::FieldBytes input, Buffer& made);

}  // namespace strom::kv
