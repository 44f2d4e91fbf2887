#include "sql/views/view_columns.h"

#include "sql/sql_tokens.h"
#include "sql/write/statement_parts.h"

namespace strom::sql {

std::vector<model::Column> columns_of_view(const model::StoredView& view) {
  std::vector<model::Column> columns;
  for (std::string& name : sql_column_names(view.visible_columns())) {
    model::Column column{.name = std::move(name), .type = model::DataType::string()};
    if (std::optional<text::SqlCursor> in = text::SqlCursor::open(view.columns[columns.size()].type)) {
      std::vector<std::string> warnings;
      if (auto type = parse_sql_type(*in, warnings); type.ok() && in->at_end())
        column.type = *std::move(type);
    }
    columns.push_back(std::move(column));
  }
  return columns;
}

}  // namespace strom::sql
