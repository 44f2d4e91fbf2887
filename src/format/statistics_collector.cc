#include "format/statistics_collector.h"

#include <compare>
#include <utility>

#include "format/row/byte_reader.h"
#include "format/row/row_codec.h"

namespace strom::format {

using model::TypeRoot;

namespace {

constexpr uint8_t kVersion = 1;

// BINARY, BYTES and nested types have no statistics.
bool has_statistics(const model::DataType& type) {
  return !type.is_nested() && type.root != TypeRoot::kBinary && type.root != TypeRoot::kBytes;
}

// As Java orders numbers: −0.0 before 0.0, NaN last.
bool precedes(const Value& a, const Value& b) {
  if (const float* number = a.get_if<float>()) return std::strong_order(*number, b.get<float>()) < 0;
  if (const double* number = a.get_if<double>()) return std::strong_order(*number, b.get<double>()) < 0;
  return sql_order(a, b) < 0;
}

}  // namespace

std::vector<int16_t> statistics_columns(const model::StatisticsColumns& option, const model::Schema& schema) {
  using Mode = model::StatisticsColumns::Mode;
  std::vector<int16_t> columns;
  if (option.mode == Mode::kChosen) {
    for (const std::string& name : option.columns) {
      if (auto index = schema.index_of(name)) columns.push_back(static_cast<int16_t>(*index));
    }
  } else if (option.mode == Mode::kAll) {
    for (size_t i = 0; i < schema.columns().size(); ++i) {
      if (has_statistics(schema.columns()[i].type)) columns.push_back(static_cast<int16_t>(i));
    }
  }
  return columns;
}

StatisticsCollector::StatisticsCollector(const model::Schema& schema, std::vector<int16_t> columns)
    : columns_(std::move(columns)), null_counts_(columns_.size()) {
  std::vector<model::DataField> fields;
  for (int16_t column : columns_) {
    const model::Column& source = schema.columns()[static_cast<size_t>(column)];
    fields.push_back({source.name, source.type.with_nullable(true)});
  }
  bounds_type_ = model::DataType::row(std::move(fields));
  min_.fields.resize(columns_.size());
  max_.fields.resize(columns_.size());
}

void StatisticsCollector::add_value(size_t i, const Value& value) {
  if (value.is_null()) {
    ++null_counts_[i];
    return;
  }
  if (bounds_type_.fields[i].type.root == TypeRoot::kChar) return;  // the Java client gives them no bounds
  Value& min = min_.fields[i];
  Value& max = max_.fields[i];
  if (min.is_null() || precedes(value, min)) min = value;
  if (max.is_null() || precedes(max, value)) max = value;
}

void StatisticsCollector::add(const RowValue& row) {
  for (size_t i = 0; i < columns_.size(); ++i) add_value(i, row.fields[static_cast<size_t>(columns_[i])]);
}

void StatisticsCollector::add(const ColumnBlock& block, std::span<const uint32_t> rows) {
  for (size_t i = 0; i < columns_.size(); ++i) {
    for (const uint32_t row : rows) add_value(i, block.value(static_cast<size_t>(columns_[i]), row));
  }
}

Result<Buffer> StatisticsCollector::finish() {
  const RowValue nothing{std::vector<Value>(columns_.size())};
  const std::vector<int32_t> null_counts = std::exchange(null_counts_, std::vector<int32_t>(columns_.size()));
  const RowValue min = std::exchange(min_, nothing);
  const RowValue max = std::exchange(max_, nothing);
  Buffer bytes;
  if (columns_.empty()) return bytes;
  put_fixed(bytes, kVersion);
  put_fixed(bytes, static_cast<int16_t>(columns_.size()));
  for (int16_t column : columns_) put_fixed(bytes, column);
  for (int32_t count : null_counts) put_fixed(bytes, count);
  for (const RowValue* bounds : {&min, &max}) {
    const Buffer row = STROM_TRY(encode_row(RowFormat::kAligned, bounds_type_, *bounds));
    put_fixed(bytes, static_cast<int32_t>(row.size()));
    append(bytes, row);
  }
  return bytes;
}

}  // namespace strom::format
