#include "paimon/statistics.h"

#include <algorithm>

#include "base/strings.h"
#include "format/row/row_converter.h"
#include "model/schema_mapping.h"
#include "paimon/types.h"

namespace strom::paimon {
namespace {

std::string first_characters(const std::string& text, int64_t characters) {
  for (size_t i = 0; i < text.size(); ++i) {
    if (!is_continuation_byte(text[i]) && characters-- == 0) return text.substr(0, i);
  }
  return text;
}

// A string of at most `characters` that is not below `text`; null if none is found.
format::Value upper_bound_of(const std::string& text, int64_t characters) {
  std::string bound = first_characters(text, characters);
  if (bound.size() == text.size()) return bound;
  while (!bound.empty()) {
    // Any other last byte of a character can be incremented without leaving UTF-8.
    const auto last = static_cast<uint8_t>(bound.back());
    if (last < 0x7f || (last >= 0x80 && last < 0xbf)) {
      bound.back() = static_cast<char>(last + 1);
      return bound;
    }
    while (bound.size() > 1 && is_continuation_byte(bound.back())) bound.pop_back();
    bound.pop_back();
  }
  return {};
}

Bounds stored_bounds(const columnar::ColumnStatistics& column, int64_t characters) {
  // Paimon sorts NaN above every number, and compares bytes as signed.
  if (characters == 0 || column.nan_count > 0 || column.min.is<Buffer>()) return {};
  if (!column.min.is<std::string>()) return {column.min, column.max};
  format::Value max = upper_bound_of(column.max.get<std::string>(), characters);
  if (max.is_null()) return {};
  return {first_characters(column.min.get<std::string>(), characters), std::move(max)};
}

}  // namespace

Result<Statistics> encode_statistics(const model::DataType& row_type,
                                     std::span<const columnar::ColumnStatistics> columns, int64_t rows,
                                     int64_t characters) {
  Statistics statistics;
  Values min;
  Values max;
  for (size_t i = 0; i < columns.size(); ++i) {
    const std::string& name = row_type.fields[i].name;
    const bool locates_file = name == columnar::kBucketColumn || name == columnar::kOffsetColumn;
    Bounds bounds =
        columns[i].null_count == rows ? Bounds() : stored_bounds(columns[i], locates_file ? 1 : characters);
    min.push_back(std::move(bounds.min));
    max.push_back(std::move(bounds.max));
    statistics.null_counts.push_back(columns[i].null_count);
  }
  statistics.min = STROM_TRY(encode_binary_row(row_type, min));
  statistics.max = STROM_TRY(encode_binary_row(row_type, max));
  return statistics;
}

Result<Bounds> column_bounds(TableDirectory& directory, const DataFile& file, const Field* field) {
  if (field == nullptr || !field->type || field->type->is_nested()) return Bounds();
  const TableSchemaPtr schema = STROM_TRY(directory.schema(file.schema_id));
  const auto stored = std::ranges::find(schema->fields, field->id, &Field::id);
  if (stored == schema->fields.end()) return Bounds{.all_null = true};  // added later
  if (!stored->type) return Bounds();
  const bool widened = model::is_widening(*stored->type, *field->type);
  if (!widened && !same_type(stored->type->not_null(), field->type->not_null())) return Bounds();

  const auto& names = file.statistics_columns;
  const auto index = static_cast<size_t>(names ? std::ranges::find(*names, stored->name) - names->begin()
                                               : stored - schema->fields.begin());
  const Statistics& statistics = file.value_statistics;
  if (index >= statistics.null_counts.size()) return Bounds();
  Bounds bounds{.all_null = statistics.null_counts[index] == file.rows};
  bounds.min = STROM_TRY(decode_binary_field(*stored->type, index, statistics.min));
  bounds.max = STROM_TRY(decode_binary_field(*stored->type, index, statistics.max));
  if (widened) {
    bounds.min = format::widen_value(std::move(bounds.min), *field->type);
    bounds.max = format::widen_value(std::move(bounds.max), *field->type);
  }
  return bounds;
}

}  // namespace strom::paimon
