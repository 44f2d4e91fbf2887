#include "ingest/database/differences.h"

#include <algorithm>

#include "ingest/database/columns.h"
#include "text/value_text.h"

namespace strom::ingest::database {

namespace {

// Unlike key_text(), this shortens no value.
std::vector<std::string> exact_key(const format::RowValue& row, const model::Schema& schema) {
  std::vector<std::string> key;
  key.reserve(schema.primary_key().size());
  for (const std::string& name : schema.primary_key())
    key.push_back(text::value_text(row.fields[*schema.index_of(name)], schema.find(name)->type));
  return key;
}

}  // namespace

format::RowValue key_values(const format::RowValue& row, const model::Schema& schema) {
  format::RowValue key;
  for (const std::string& name : schema.primary_key())
    key.fields.push_back(row.fields[*schema.index_of(name)]);
  return key;
}

void Differences::compare(const format::RowValue& row, const std::optional<format::RowValue>& other,
                          const model::Schema& schema) {
  STROM_CHECK(!other || other->fields.size() == row.fields.size(), "compared rows have one schema");
  std::vector<int32_t> columns;
  for (size_t i = 0; i < row.fields.size(); ++i) {
    if (!other || other->fields[i] != row.fields[i]) columns.push_back(static_cast<int32_t>(i));
  }
  if (!columns.empty()) rows_[exact_key(row, schema)] = {key_text(row, schema), std::move(columns), !other};
}

void Differences::overwrite(const format::RowValue& row, std::span<const int32_t> columns,
                            const model::Schema& schema) {
  const auto found = rows_.find(exact_key(row, schema));
  if (found == rows_.end()) return;
  std::erase_if(found->second.columns,
                [&](int32_t column) { return std::ranges::count(columns, column) > 0; });
  if (found->second.columns.empty()) rows_.erase(found);
}

std::string Differences::describe_first(const model::Schema& schema) const {
  STROM_CHECK(!empty(), "there is a difference to describe");
  const Row& row = rows_.begin()->second;
  if (row.whole) return "the row with " + row.key_text;
  return fmt::format("column '{}' of the row with {}",
                     schema.columns()[static_cast<size_t>(row.columns.front())].name, row.key_text);
}

}  // namespace strom::ingest::database
