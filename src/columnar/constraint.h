// What a predicate implies about single columns, for ruling out files and keys. No matching row is excluded.
// Pure; any thread.
#pragma once

#include "columnar/lake_table.h"
#include "format/predicate.h"

namespace strom::columnar {

// A null bound is open.
struct Constraint {
  std::optional<std::vector<format::Value>> values;
  format::Value min;
  format::Value max;
};

// `column` is a position in the predicate's schema.
Constraint constraint_on(const format::Predicate& filter, size_t column);

// Leaves out floating-point columns, whose NaN no bound covers.
std::vector<ColumnRange> column_ranges(const model::TableInfo& table, const format::Predicate& filter);

}  // namespace strom::columnar
