#include "format/arrow/scalar.h"

#include <algorithm>
#include <limits>

#include "base/endian.h"
#include "format/arrow/layout.h"
#include "format/row/scalar.h"

namespace strom::format::arrow {
namespace {

using model::DataType;
using model::TypeRoot;

// Arrow's unit of a TIME or TIMESTAMP follows from the precision: second, milli-, micro-, nanosecond.
int64_t units_per_second(int32_t precision) {
  if (precision == 0) return 1;
  if (precision <= 3) return 1'000;
  return precision <= 6 ? 1'000'000 : 1'000'000'000;
}

Error out_of_range(const DataType& type, int64_t number) {
  return make_error(ErrorCode::kCorruptRecord, "{} is out of range for {} in an Arrow batch", number, type);
}

template <class T>
Status store(uint8_t* to, const DataType& type, const Value& value) {
  store_le(to, *STROM_TRY(expect<T>(type, value)));
  return {};
}

}  // namespace

void store_time(uint8_t* to, const DataType& type, int32_t millis) {
  int64_t units = units_per_second(type.precision);
  int64_t time = units >= 1'000 ? int64_t{millis} * (units / 1'000) : millis / 1'000;
  if (value_width(type) == 4) {
    store_le(to, static_cast<int32_t>(time));
  } else {
    store_le(to, time);
  }
}

Status store_timestamp(uint8_t* to, const DataType& type, Timestamp timestamp) {
  int64_t units = units_per_second(type.precision);
  int64_t time = timestamp.millis / 1'000;
  if (units >= 1'000) {
    int64_t per_milli = units / 1'000;
    int64_t rest = timestamp.nanos_of_milli / (1'000'000 / per_milli);
    if (__builtin_mul_overflow(timestamp.millis, per_milli, &time) ||
        __builtin_add_overflow(time, rest, &time)) {
      return out_of_range(type, timestamp.millis);
    }
  }
  store_le(to, time);
  return {};
}

Status store_decimal(uint8_t* to, const DataType& type, Int128 unscaled) {
  if (!fits_precision(unscaled, type.precision)) {
    return make_error(ErrorCode::kCorruptRecord, "a decimal has more digits than {} allows", type);
  }
  store_le(to, unscaled);
  return {};
}

// Zeros behind a shorter one would not be gone when it is read back.
Status check_binary(const DataType& type, ByteView bytes) {
  if (bytes.size() == value_width(type)) return {};
  return make_error(ErrorCode::kCorruptRecord, "expected {} bytes for {}, found {}", value_width(type), type,
                    bytes.size());
}

Status store_binary(uint8_t* to, const DataType& type, ByteView bytes) {
  STROM_TRY(check_binary(type, bytes));
  std::copy(bytes.begin(), bytes.end(), to);
  return {};
}

Status store_fixed(uint8_t* to, const DataType& type, const Value& value) {
  switch (type.root) {
    case TypeRoot::kTinyInt:
      return store<int8_t>(to, type, value);
    case TypeRoot::kSmallInt:
      return store<int16_t>(to, type, value);
    case TypeRoot::kInteger:
    case TypeRoot::kDate:
      return store<int32_t>(to, type, value);
    case TypeRoot::kBigInt:
      return store<int64_t>(to, type, value);
    case TypeRoot::kFloat:
      return store<float>(to, type, value);
    case TypeRoot::kDouble:
      return store<double>(to, type, value);
    case TypeRoot::kDecimal:
      store_le(to, STROM_TRY(expect_decimal(type, value)));
      return {};
    case TypeRoot::kTime:
      store_time(to, type, *STROM_TRY(expect<int32_t>(type, value)));
      return {};
    case TypeRoot::kTimestamp:
    case TypeRoot::kTimestampLtz:
      return store_timestamp(to, type, STROM_TRY(expect_timestamp(type, value)));
    case TypeRoot::kBinary:
      return store_binary(to, type, *STROM_TRY(expect<Buffer>(type, value)));
    default:
      STROM_CHECK(false, "{} has no fixed size", type);
  }
}

Result<int32_t> load_time(const uint8_t* from, const DataType& type) {
  int64_t time = value_width(type) == 4 ? load_le<int32_t>(from) : load_le<int64_t>(from);
  int64_t units = units_per_second(type.precision);
  int64_t millis = units >= 1'000 ? time / (units / 1'000) : time * 1'000;
  if (millis < std::numeric_limits<int32_t>::min() || millis > std::numeric_limits<int32_t>::max()) {
    return out_of_range(type, time);
  }
  return static_cast<int32_t>(millis);
}

Result<Timestamp> load_timestamp(const uint8_t* from, const DataType& type) {
  int64_t time = load_le<int64_t>(from);
  int64_t units = units_per_second(type.precision);
  if (units == 1) {
    int64_t millis = 0;
    if (__builtin_mul_overflow(time, int64_t{1'000}, &millis)) return out_of_range(type, time);
    return Timestamp{.millis = millis};
  }
  int64_t per_milli = units / 1'000;
  int64_t millis = time / per_milli;
  int64_t rest = time % per_milli;
  // Before 1970 the division rounds up; the rest of a Timestamp is never negative.
  if (rest < 0) {
    millis -= 1;
    rest += per_milli;
  }
  return Timestamp{.millis = millis, .nanos_of_milli = static_cast<int32_t>(rest * (1'000'000 / per_milli))};
}

Result<Int128> load_decimal(const uint8_t* from, const DataType& type) {
  Int128 unscaled = load_le<Int128>(from);
  if (!fits_precision(unscaled, type.precision)) {
    return make_error(ErrorCode::kCorruptRecord, "a decimal has more digits than {} allows", type);
  }
  return unscaled;
}

Result<Value> load_fixed(const uint8_t* from, const DataType& type) {
  switch (type.root) {
    case TypeRoot::kTinyInt:
      return Value(load_le<int8_t>(from));
    case TypeRoot::kSmallInt:
      return Value(load_le<int16_t>(from));
    case TypeRoot::kInteger:
    case TypeRoot::kDate:
      return Value(load_le<int32_t>(from));
    case TypeRoot::kBigInt:
      return Value(load_le<int64_t>(from));
    case TypeRoot::kFloat:
      return Value(load_le<float>(from));
    case TypeRoot::kDouble:
      return Value(load_le<double>(from));
    case TypeRoot::kDecimal:
      return Value(Decimal{
          .unscaled = STROM_TRY(load_decimal(from, type)), .precision = type.precision, .scale = type.scale});
    case TypeRoot::kTime:
      return Value(STROM_TRY(load_time(from, type)));
    case TypeRoot::kTimestamp:
    case TypeRoot::kTimestampLtz:
      return Value(STROM_TRY(load_timestamp(from, type)));
    case TypeRoot::kBinary:
      return Value(Buffer(from, from + type.length));
    default:
      STROM_CHECK(false, "{} has no fixed size", type);
  }
}

}  // namespace strom::format::arrow
