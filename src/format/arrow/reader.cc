#include "format/arrow/reader.h"

#include "format/arrow/column_reader.h"
#include "format/arrow/message.h"

namespace strom::format::arrow {

using model::DataType;

Result<std::vector<RowValue>> read_rows(ByteView bytes, const DataType& row_type, const ReadLimits& limits) {
  STROM_CHECK(row_type.root == model::TypeRoot::kRow, "read_rows with the type {}", row_type);
  const Message message = STROM_TRY(parse_message(bytes));
  ColumnReader reader(message, limits);
  auto count = static_cast<size_t>(message.metadata.record_count);
  std::vector<std::vector<Value>> columns;
  for (const model::DataField& field : row_type.fields)
    columns.push_back(STROM_TRY(reader.read(field.type, count)));
  if (!reader.at_end()) return corrupt_columns("it has more nodes or buffers than its schema requires");
  // Without columns nothing has bounded the count yet.
  if (count > limits.values) return corrupt_columns("its row count exceeds the limit");
  std::vector<RowValue> rows(count);
  for (size_t i = 0; i < count; ++i) {
    rows[i].fields.reserve(columns.size());
    for (std::vector<Value>& column : columns) rows[i].fields.push_back(std::move(column[i]));
  }
  return rows;
}

}  // namespace strom::format::arrow
