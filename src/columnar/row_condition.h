// RowCondition: evaluates a predicate on Arrow rows exactly as SQL does. Unlike in Predicate::matches(), NaN
// equals NaN and is greater than every other number. Immutable; any thread.
#pragma once

#include <map>
#include <optional>

#include "columnar/batch.h"
#include "format/predicate.h"

namespace strom::columnar {

class RowCondition {
 public:
  // Each comparison of the predicate has a column of `schema`.
  RowCondition(format::Predicate predicate, const model::Schema& schema);

  // The columns that it compares, in the schema's order.
  std::vector<std::string> columns() const;
  // Whether each row matches. The batch has those columns, in any types that conform() accepts.
  Result<std::vector<bool>> matches(const Batch& rows) const;
  // Whether the rows with these values, by column name, match. Nullopt if that depends on other columns.
  std::optional<bool> decide(const std::map<std::string, format::Value>& known) const;

 private:
  void prepare(format::Predicate& predicate, const model::Schema& schema);
  std::vector<bool> evaluate(const format::Predicate& predicate, const arrow::RecordBatch& rows) const;
  std::optional<bool> decide(const format::Predicate& predicate,
                             const std::map<std::string, format::Value>& known) const;

  format::Predicate predicate_;              // Its lists are sorted, and have no nulls.
  std::map<size_t, model::Column> columns_;  // by position in the schema
  SchemaPtr compared_;                       // the same, all nullable
};

}  // namespace strom::columnar
