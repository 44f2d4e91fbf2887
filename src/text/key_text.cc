#include "text/key_text.h"

#include <fmt/ranges.h>

#include "text/csv_reader.h"
#include "text/value_text.h"

namespace strom::text {

namespace {

Result<std::vector<std::string>> split_key(const std::string& text, size_t columns) {
  if (columns == 1) return std::vector{text};
  const auto bytes = bytes_of(text);
  CsvReader reader(*bytes);
  std::vector<std::string> values;
  for (const CsvCell& cell : STROM_TRY(reader.peek({}))) values.emplace_back(cell.text);
  return values;
}

}  // namespace

Result<format::RowValue> parse_key(const std::string& text, const std::vector<model::Column>& columns) {
  const auto values = STROM_TRY(split_key(text, columns.size()));
  if (values.size() != columns.size()) {
    std::vector<std::string_view> names;
    for (const model::Column& column : columns) names.push_back(column.name);
    return make_error(ErrorCode::kCorruptRecord, "expected comma-separated values for {}, found {} value{}",
                      fmt::join(names, ", "), values.size(), values.size() == 1 ? "" : "s");
  }
  format::RowValue key;
  for (size_t i = 0; i < columns.size(); ++i) {
    auto value = parse_value(values[i], columns[i].type);
    if (!value.ok()) return in_context(value.error(), "{}", columns[i].name);
    key.fields.push_back(std::move(*value));
  }
  return key;
}

Result<std::vector<format::RowValue>> parse_keys(const std::vector<std::string>& texts,
                                                 const std::vector<model::Column>& columns) {
  std::vector<format::RowValue> keys;
  for (const std::string& text : texts) {
    auto key = parse_key(text, columns);
    if (!key.ok()) return in_context(key.error(), "key '{}'", text);
    keys.push_back(*std::move(key));
  }
  return keys;
}

}  // namespace strom::text
