// How the columns of two schemas of one table correspond: by column ID, whatever their names and positions.
// Pure; any thread. Described in docs/guides/tables.md. Upstream counterpart: utils/SchemaUtil.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "model/schema.h"

namespace strom::model {

// The custom property that allows the changes for which changes_layout() is true.
inline constexpr std::string_view kLayoutChangesKey = "strom.schema.layout-changes";
bool allows_layout_changes(const Properties& custom_properties);

// Equal except for the nullability of the type itself, and the IDs and descriptions of nested fields.
bool same_value_type(const DataType& a, const DataType& b);
// Whether `to` is another type that holds every value of `from`: TINYINT to SMALLINT to INT to BIGINT, FLOAT
// to DOUBLE, a higher DECIMAL precision at the same scale, CHAR to STRING, BINARY to BYTES. Ignores
// nullability.
bool is_widening(const DataType& from, const DataType& to);
// Returns the number of digits before the point, if the type holds exact numbers.
std::optional<int32_t> integer_digits(const DataType& type);

// Where a column's values are in a row of another schema.
struct ColumnSource {
  std::optional<size_t> index = std::nullopt;  // absent: that schema lacks the column, so it is null
  bool widened = false;                        // it has a narrower type there

  friend bool operator==(const ColumnSource&, const ColumnSource&) = default;
};

// One source for each field of `to`. Both are ROW types whose fields carry column IDs (Schema::row_type()).
// kInvalidColumnProjection if a column's type in `to` is neither the same nor wider, which happens only when
// `from` is the newer schema.
Result<std::vector<ColumnSource>> map_columns(const DataType& from, const DataType& to);

// Whether a column of `before` has a wider type in `after`.
bool widens_columns(const Schema& before, const Schema& after);
// Whether a reader that knows `before` could misread rows of `after`: a column was dropped, moved, widened or
// made nullable. Renames, comments and columns added at the end keep the layout.
bool changes_layout(const Schema& before, const Schema& after);

}  // namespace strom::model
