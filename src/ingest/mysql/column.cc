#include "ingest/mysql/column.h"

namespace strom::ingest::mysql {
namespace {

constexpr int kUnsignedBigIntDigits = 20;

model::DataType signed_type_for(int bits) {
  if (bits <= 8) return model::DataType::tiny_int();
  if (bits <= 16) return model::DataType::small_int();
  if (bits <= 32) return model::DataType::integer();
  return bits <= 64 ? model::DataType::big_int() : model::DataType::decimal(kUnsignedBigIntDigits, 0);
}

}  // namespace

model::DataType target_type(const Column& column) {
  using enum ColumnKind;
  using model::DataType;
  switch (column.kind) {
    case kInteger:
      return signed_type_for(8 * column.size + (column.is_unsigned ? 1 : 0));
    case kYear:
      return DataType::small_int();
    case kBit:
      return column.size == 1 ? DataType::boolean() : signed_type_for(column.size + 1);
    case kFloat:
      return DataType::float32();
    case kDouble:
      return DataType::float64();
    case kDecimal:
      return column.size > format::kMaxDecimalPrecision ? DataType::string()
                                                        : DataType::decimal(column.size, column.scale);
    case kDate:
      return DataType::date();
    case kTime:
      return DataType::time(column.scale);
    case kDateTime:
      return DataType::timestamp(column.scale);
    case kTimestamp:
      return DataType::timestamp_ltz(column.scale);
    case kBytes:
      return DataType::bytes();
    default:
      return DataType::string();
  }
}

std::string quote_name(std::string_view name) {
  std::string quoted = "`";
  for (const char c : name) quoted.append(c == '`' ? 2 : 1, c);
  return quoted + '`';
}

std::string quote_table(const SourceName& name) {
  return quote_name(name.schema) + '.' + quote_name(name.table);
}

std::string string_literal(std::string_view bytes, std::string_view charset) {
  return fmt::format("_{} X'{}'", charset, to_hex(as_bytes(bytes)));
}

}  // namespace strom::ingest::mysql
