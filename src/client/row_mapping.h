// RowMapping: how a row becomes what a reader asked for: a row has the columns that the table had when it was
// written, the reader wants those that it chose, of the rows that match its filter. Any thread. Upstream
// counterpart: row/ProjectedRow.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "format/predicate.h"
#include "format/row/value.h"
#include "model/table_info.h"

namespace strom::client {

// From the columns of one schema to those that were asked for. Columns are known by their ids; what a schema
// did not have yet is null.
struct RowMapping {
  model::LogFormat format = model::LogFormat::kArrow;      // of the rows
  model::DataType stored;                                  // a ROW: what they have
  std::vector<std::optional<size_t>> sources;              // for each chosen column, its position in `stored`
  std::optional<format::Predicate> filter = std::nullopt;  // for rows of `stored`
  // The chosen columns that are narrower in `stored`: index into `sources`, and the type to return.
  std::vector<std::pair<size_t, model::DataType>> widened = {};

  // The chosen columns; nothing when the row does not match.
  std::optional<format::RowValue> apply(const format::RowValue& row) const;
};

// `stored`: the columns that the rows have as they come, perhaps fewer than were written. `wanted`: columns
// of the newest schema.
RowMapping map_rows(const model::Schema& stored, const std::vector<model::Column>& wanted,
                    model::LogFormat format);

// kInvalidColumnProjection if `stored` is a newer schema in which one of the `wanted` columns was widened.
Status check_readable(const model::Schema& stored, const std::vector<model::Column>& wanted);

// The columns with these names in their order, or all when there are none. kInvalidColumnProjection names the
// one that the table does not have.
Result<std::vector<model::Column>> columns_of(const model::TableInfo& table,
                                              const std::vector<std::string>& names);

// Positions of the columns that a filter compares. kInvalidColumnProjection when it was made for another
// schema.
Result<std::vector<int32_t>> compared_columns(const format::Predicate& filter, const model::TableInfo& table);

}  // namespace strom::client
