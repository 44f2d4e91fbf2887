// Differences: the values in which a target differed from rows of its source, and which no change has
// overwritten since. All rows have the target's columns. Pure; one thread at a time.
#pragma once

#include <map>
#include <optional>
#include <span>

#include "format/row/value.h"
#include "model/schema.h"

namespace strom::ingest::database {

// Returns the values of the primary key, in its order.
format::RowValue key_values(const format::RowValue& row, const model::Schema& schema);

class Differences {
 public:
  // If `other` is absent, only one side has the row.
  void compare(const format::RowValue& row, const std::optional<format::RowValue>& other,
               const model::Schema& schema);
  // Records that a change has written these columns of a row, or deleted them.
  void overwrite(const format::RowValue& row, std::span<const int32_t> columns, const model::Schema& schema);

  bool empty() const { return rows_.empty(); }
  // Returns text such as "column 'v' of the row with id=7". Requires a difference.
  std::string describe_first(const model::Schema& schema) const;

 private:
  struct Row {
    std::string key_text;
    std::vector<int32_t> columns;
    bool whole = false;
  };

  std::map<std::vector<std::string>, Row> rows_;
};

}  // namespace strom::ingest::database
