// WrittenColumns: the columns that a writer of a primary-key table sends. Internal to src/client. Pure; any
// thread.
#pragma once

#include <string>
#include <vector>

#include "model/table_info.h"

namespace strom::client {

struct WrittenColumns {
  // See UpsertOptions::columns for `names`. kInvalidTargetColumn.
  static Result<WrittenColumns> make(const model::TableInfo& table, const std::vector<std::string>& names);

  std::vector<int32_t> targets;  // the positions for a request; empty for whole rows
  std::vector<size_t> left_out;  // the positions of the other columns
};

// kInvalidTargetColumn if the table has no such column.
Result<size_t> position_of_column(const model::TableInfo& table, const std::string& name);

}  // namespace strom::client
