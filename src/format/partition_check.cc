#include "format/partition_check.h"

#include <algorithm>
#include <charconv>

#include "base/display_text.h"
#include "format/arrow/column_reader.h"
#include "format/arrow/layout.h"
#include "format/arrow/scalar.h"
#include "format/log_batch_records.h"
#include "format/row/field_values.h"

namespace strom::format {

using model::TypeRoot;

namespace {

// Rust spells Java's 1_0E10 as 10000000000.
template <class Float>
bool is_name_of_float(std::string name, Float value) {
  std::ranges::replace(name, '_', '.');
  Float named = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), named);
  return error == std::errc() && end == name.data() + name.size() && named == value;
}

// Clients differ in trailing zeros, and name digits that the column does not store.
std::string with_fraction_digits(std::string name, int32_t digits) {
  const size_t point = name.find('_');
  if (point != std::string::npos) name.resize(point + 1 + static_cast<size_t>(digits), '0');
  return name;
}

// Checks the values of one partition column. It decodes only those whose bytes differ from the previous
// one's.
class PartitionColumnCheck {
 public:
  PartitionColumnCheck(const model::ResolvedPartition& partition, size_t key, const model::Schema& schema)
      : partition_(partition),
        key_(key),
        position_(schema.index_of(partition.keys[key]).value()),
        schema_(schema),
        type_(schema.columns()[position_].type) {}

  Status check_row(const RowLayout& layout, ByteView row) {
    const FieldBytes field = STROM_TRY(layout.field(row, position_));
    if (field.is_null()) return check({});
    return repeats(field.view()) ? Status() : check(STROM_TRY(field_value(layout.format(), type_, field)));
  }

  Status check_message(const arrow::Message& message) {
    arrow::ColumnReader reader(message, {});
    for (size_t i = 0; i < position_; ++i) reader.skip(schema_.columns()[i].type);
    const auto count = static_cast<size_t>(message.metadata.record_count);
    const auto valid = STROM_TRY(reader.next_node(count));
    const bool is_bit = type_.root == TypeRoot::kBoolean;
    const size_t width = arrow::value_width(type_);
    std::vector<size_t> offsets;
    if (!is_bit && width == 0) offsets = STROM_TRY(reader.next_offsets(count));
    const auto start = [&](size_t row) { return offsets.empty() ? row * width : offsets[row]; };
    const ByteView data = STROM_TRY(reader.next_buffer(storage_));
    if (data.size() < (is_bit ? (count + 7) / 8 : start(count)))
      return arrow::corrupt_columns("the buffer of a partition column is too short");
    static constexpr std::array<uint8_t, 2> kBitValues{0, 1};
    for (size_t row = 0; row < count; ++row) {
      if (!valid[row]) return check({});
      const ByteView bytes = is_bit ? ByteView(&kBitValues[data[row / 8] >> row % 8 & 1], 1)
                                    : data.subspan(start(row), start(row + 1) - start(row));
      if (!repeats(bytes)) STROM_TRY(check(STROM_TRY(arrow_value(bytes))));
    }
    return {};
  }

 private:
  bool repeats(ByteView bytes) {
    const std::optional<ByteView> previous = std::exchange(previous_, bytes);
    return previous && std::ranges::equal(*previous, bytes);
  }

  Result<Value> arrow_value(ByteView bytes) const {
    if (type_.root == TypeRoot::kBoolean) return Value(bytes[0] != 0);
    if (arrow::value_width(type_) > 0) return arrow::load_fixed(bytes.data(), type_);
    return type_.root == TypeRoot::kBytes ? Value(Buffer(bytes.begin(), bytes.end()))
                                          : Value(strom::to_string(bytes));
  }

  Status check(const Value& value) const {
    if (is_partition_value(value, type_, partition_.values[key_])) return {};
    const std::optional<std::string> own = partition_value_name(value, type_.root);
    if (!own) {
      return make_error(ErrorCode::kPartitionSpecInvalid,
                        "a row has a null partition value, but the request names partition {}",
                        partition_.name());
    }
    return make_error(
        ErrorCode::kPartitionSpecInvalid, "a row belongs to partition {}{}, but the request names {}",
        partition_.keys.size() > 1 ? partition_.keys[key_] + "=" : "", excerpt(*own, 200), partition_.name());
  }

  const model::ResolvedPartition& partition_;
  const size_t key_;
  const size_t position_;
  const model::Schema& schema_;
  const model::DataType& type_;
  Buffer storage_;
  std::optional<ByteView> previous_;
};

// The schema of a table that was recreated under the same name may have other columns.
Result<PartitionColumnCheck> make_column_check(const model::ResolvedPartition& partition, size_t key,
                                               const model::Schema& schema) {
  const model::Column* column = schema.find(partition.keys[key]);
  if (column != nullptr && model::is_partition_key_type(column->type.root))
    return PartitionColumnCheck(partition, key, schema);
  return make_error(ErrorCode::kCorruptRecord, "the batch's schema lacks the partition key {}",
                    partition.keys[key]);
}

}  // namespace

std::optional<std::string> partition_value_name(const Value& value, TypeRoot type) {
  if (const auto* text = value.get_if<std::string>()) return *text;
  if (const auto* flag = value.get_if<bool>()) return model::partition_value_of_bool(*flag);
  if (const auto* bytes = value.get_if<Buffer>()) return model::partition_value_of_bytes(*bytes);
  if (const auto* number = value.get_if<int8_t>()) return std::to_string(*number);
  if (const auto* number = value.get_if<int16_t>()) return std::to_string(*number);
  if (const auto* number = value.get_if<int64_t>()) return std::to_string(*number);
  if (const auto* number = value.get_if<float>()) return model::partition_value_of_float(*number);
  if (const auto* number = value.get_if<double>()) return model::partition_value_of_double(*number);
  if (const auto* time = value.get_if<Timestamp>()) {
    return model::partition_value_of_timestamp(time->millis, time->nanos_of_milli);
  }
  if (const auto* number = value.get_if<int32_t>()) {
    if (type == TypeRoot::kDate) return model::partition_value_of_date(*number);
    if (type == TypeRoot::kTime) return model::partition_value_of_time(*number);
    return std::to_string(*number);
  }
  return std::nullopt;
}

bool is_partition_value(const Value& value, const model::DataType& type, std::string_view name) {
  const std::optional<std::string> own = partition_value_name(value, type.root);
  if (!own || *own == name) return own.has_value();
  if (const auto* number = value.get_if<float>()) return is_name_of_float(std::string(name), *number);
  if (const auto* number = value.get_if<double>()) return is_name_of_float(std::string(name), *number);
  if (value.is<Timestamp>() || type.root == TypeRoot::kTime)
    return with_fraction_digits(*own, type.precision) ==
           with_fraction_digits(std::string(name), type.precision);
  // A short BINARY(n) is padded with zeros.
  return type.root == TypeRoot::kBinary && own->starts_with(name) &&
         own->find_first_not_of('0', name.size()) == std::string::npos;
}

Status check_partition(const LogBatchView& batch, model::LogFormat format, const model::Schema& schema,
                       const model::ResolvedPartition& partition) {
  for (size_t key = 0; key < partition.keys.size() && batch.record_count() > 0; ++key) {
    PartitionColumnCheck column = STROM_TRY(make_column_check(partition, key, schema));
    if (format == model::LogFormat::kArrow) {
      const ArrowRecords records = STROM_TRY(batch.arrow_records());
      STROM_TRY(column.check_message(STROM_TRY(arrow::parse_message(records.message))));
      continue;
    }
    const RowLayout layout(row_format(format), schema.row_type());
    RowRecordIterator records(batch.records(), batch.record_count());
    while (STROM_TRY(records.next())) STROM_TRY(column.check_row(layout, records.record().row));
  }
  return {};
}

Status check_partition(const KvBatchView& batch, model::KvFormat format, const model::Schema& schema,
                       const model::ResolvedPartition& partition) {
  const RowLayout layout(row_format(format), schema.row_type());
  const std::vector<KvRecord> records = STROM_TRY(batch.records());
  for (size_t key = 0; key < partition.keys.size(); ++key) {
    PartitionColumnCheck column = STROM_TRY(make_column_check(partition, key, schema));
    for (const KvRecord& record : records) {
      if (!record.is_delete()) STROM_TRY(column.check_row(layout, record.row));
    }
  }
  return {};
}

}  // namespace strom::format
