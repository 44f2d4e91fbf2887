#include "kv/merge/aggregate_field.h"

#include <cmath>

#include "format/row/field_values.h"
#include "kv/merge/bitmap.h"

namespace strom::kv {

using format::FieldBytes;
using format::Int128;
using format::RowFormat;
using model::AggregateKind;
using model::DataType;
using model::TypeRoot;

namespace {

// --- order

template <class T>
int order(const T& a, const T& b) {
  return a < b ? -1 : (b < a ? 1 : 0);
}

// As Java orders floating point numbers: -0.0 before 0.0, NaN last.
template <class T>
int order_floats(T a, T b) {
  if (std::isnan(a) || std::isnan(b)) return order(std::isnan(a), std::isnan(b));
  if (a == b) return order(std::signbit(b), std::signbit(a));
  return order(a, b);
}

Result<int> compare(const DataType& type, RowFormat format, FieldBytes a, FieldBytes b) {
  switch (type.root) {
    case TypeRoot::kTinyInt:
      return order(load_le<int8_t>(a.data), load_le<int8_t>(b.data));
    case TypeRoot::kSmallInt:
      return order(load_le<int16_t>(a.data), load_le<int16_t>(b.data));
    case TypeRoot::kInteger:
    case TypeRoot::kDate:
    case TypeRoot::kTime:
      return order(int32_value(format, a), int32_value(format, b));
    case TypeRoot::kBigInt:
      return order(int64_value(format, a), int64_value(format, b));
    case TypeRoot::kFloat:
      return order_floats(load_le<float>(a.data), load_le<float>(b.data));
    case TypeRoot::kDouble:
      return order_floats(load_le<double>(a.data), load_le<double>(b.data));
    case TypeRoot::kDecimal:
      return order(STROM_TRY(decimal_value(format, type, a)), STROM_TRY(decimal_value(format, type, b)));
    case TypeRoot::kTimestamp:
    case TypeRoot::kTimestampLtz: {
      const format::Timestamp x = STROM_TRY(timestamp_value(format, type, a));
      const format::Timestamp y = STROM_TRY(timestamp_value(format, type, b));
      return x.millis == y.millis ? order(x.nanos_of_milli, y.nanos_of_milli) : order(x.millis, y.millis);
    }
    default:
      // Text goes by its bytes; string_view compares them as unsigned.
      return order(as_text(text_value(format, type, a)), as_text(text_value(format, type, b)));
  }
}

// --- sum and product

template <class T>
FieldBytes store(Buffer& made, T value) {
  made.resize(sizeof(T));
  store_le(made.data(), value);
  return FieldBytes::of(made);
}

// Integers wrap around, as in Java: unsigned arithmetic does that.
template <class T>
T calculate(AggregateKind kind, T a, T b) {
  return kind == AggregateKind::kSum ? a + b : a * b;
}

// Null when the result has more digits than the column.
Result<FieldBytes> calculate_decimal(AggregateKind kind, const DataType& type, RowFormat format,
                                     FieldBytes old, FieldBytes input, Buffer& made) {
  const Int128 a = STROM_TRY(decimal_value(format, type, old));
  const Int128 b = STROM_TRY(decimal_value(format, type, input));
  Int128 sum = 0;
  std::optional<Int128> result;
  if (kind == AggregateKind::kProduct) {
    result = format::multiply_decimals(a, b, type.scale);
  } else if (!__builtin_add_overflow(a, b, &sum)) {
    result = sum;
  }
  if (!result || !format::fits_precision(*result, type.precision)) return FieldBytes{};
  return format::encode_decimal(format, type, *result, made);
}

Result<FieldBytes> calculate(AggregateKind kind, const DataType& type, RowFormat format, FieldBytes old,
                             FieldBytes input, Buffer& made) {
  switch (type.root) {
    case TypeRoot::kTinyInt:
      return store(made, static_cast<uint8_t>(calculate<uint32_t>(kind, *old.data, *input.data)));
    case TypeRoot::kSmallInt:
      return store(made, static_cast<uint16_t>(calculate<uint32_t>(kind, load_le<uint16_t>(old.data),
                                                                   load_le<uint16_t>(input.data))));
    case TypeRoot::kInteger: {
      const auto result = calculate(kind, static_cast<uint32_t>(int32_value(format, old)),
                                    static_cast<uint32_t>(int32_value(format, input)));
      return format::encode_int32(format, static_cast<int32_t>(result), made);
    }
    case TypeRoot::kBigInt: {
      const auto result = calculate(kind, static_cast<uint64_t>(int64_value(format, old)),
                                    static_cast<uint64_t>(int64_value(format, input)));
      return format::encode_int64(format, static_cast<int64_t>(result), made);
    }
    case TypeRoot::kFloat:
      return store(made, calculate(kind, load_le<float>(old.data), load_le<float>(input.data)));
    case TypeRoot::kDouble:
      return store(made, calculate(kind, load_le<double>(old.data), load_le<double>(input.data)));
    default:
      return calculate_decimal(kind, type, format, old, input, made);
  }
}

FieldBytes list(const std::string& delimiter, FieldBytes old, FieldBytes input, Buffer& made) {
  made.assign(old.data, old.data + old.size);
  append(made, as_bytes(delimiter));
  append(made, input.view());
  return FieldBytes::of(made);
}

}  // namespace

Result<int> compare_fields(const DataType& type, RowFormat format, FieldBytes a, FieldBytes b) {
  return compare(type, format, a, b);
}

Result<FieldBytes> aggregate_field(const AggregatedColumn& column, RowFormat format, FieldBytes old,
                                   FieldBytes input, Buffer& made) {
  const AggregateKind kind = column.aggregate.kind;
  if (kind == AggregateKind::kLastValue) return input;
  if (old.is_null()) return input;
  if (input.is_null()) return old;
  switch (kind) {
    case AggregateKind::kSum:
    case AggregateKind::kProduct:
      return calculate(kind, column.type, format, old, input, made);
    case AggregateKind::kMax:
      return STROM_TRY(compare(column.type, format, old, input)) < 0 ? input : old;
    case AggregateKind::kMin:
      return STROM_TRY(compare(column.type, format, old, input)) < 0 ? old : input;
    case AggregateKind::kLastValue:
    case AggregateKind::kLastValueIgnoreNulls:
      return input;
    case AggregateKind::kFirstValue:
    case AggregateKind::kFirstValueIgnoreNulls:
      return old;
    case AggregateKind::kListagg:
      return list(column.aggregate.delimiter, old, input, made);
    case AggregateKind::kBoolAnd:
      return *old.data != 0 ? input : old;
    case AggregateKind::kBoolOr:
      return *old.data != 0 ? old : input;
    case AggregateKind::kRbm32:
      made = STROM_TRY(unite_bitmaps32(old.view(), input.view()));
      return FieldBytes::of(made);
    case AggregateKind::kRbm64:
      made = STROM_TRY(unite_bitmaps64(old.view(), input.view()));
      return FieldBytes::of(made);
  }
  STROM_CHECK(false, "aggregation function {}", static_cast<int>(kind));
}

}  // namespace strom::kv
