#include "client/written_columns.h"

#include <fmt/ranges.h>

namespace strom::client {

Result<size_t> position_of_column(const model::TableInfo& table, const std::string& name) {
  if (const auto position = table.schema.index_of(name)) return *position;
  std::vector<std::string> all;
  for (const model::Column& column : table.schema.columns()) all.push_back(column.name);
  return make_error(ErrorCode::kInvalidTargetColumn, "table {} has no column '{}'; valid columns: {}",
                    table.path, name, fmt::join(all, ", "));
}

Result<WrittenColumns> WrittenColumns::make(const model::TableInfo& table,
                                            const std::vector<std::string>& names) {
  std::vector<bool> written(table.schema.columns().size(), names.empty());
  for (const std::string& name : names) written[STROM_TRY(position_of_column(table, name))] = true;
  for (const std::string& key : table.schema.primary_key()) {
    if (written[table.schema.index_of(key).value()]) continue;
    return make_error(ErrorCode::kInvalidTargetColumn,
                      "column '{}' is required: it is part of the primary key of {}", key, table.path);
  }
  for (const std::string& name : table.schema.auto_increment_columns()) {
    const size_t position = table.schema.index_of(name).value();
    if (written[position] && !names.empty()) {
      return make_error(ErrorCode::kInvalidTargetColumn,
                        "auto-increment column '{}' of {} cannot be written: the server assigns its values",
                        name, table.path);
    }
    written[position] = false;
  }
  WrittenColumns columns;
  for (size_t i = 0; i < written.size(); ++i) {
    if (written[i]) {
      columns.targets.push_back(static_cast<int32_t>(i));
    } else {
      columns.left_out.push_back(i);
    }
  }
  if (columns.left_out.empty()) columns.targets.clear();
  return columns;
}

}  // namespace strom::client
