#include "ingest/topic/scalar.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>

#include "auth/crypto.h"
#include "base/display_text.h"
#include "model/number_types.h"
#include "text/cell_text.h"
#include "text/time_text.h"
#include "text/value_text.h"

namespace strom::ingest::topic {

using format::Value;
using model::DataType;
using model::TypeRoot;

namespace {

constexpr size_t kMaxDecimalBytes = 1024;
constexpr int64_t kMaxDecimalScale = 16'383;
// Debezium writes infinity as a number near the end of its range, which must not pass for a date or time.
constexpr int64_t kMaxFiniteMillis = 9'000'000'000'000'000;
constexpr int64_t kMaxFiniteDays = kMaxFiniteMillis / 86'400'000;
constexpr int64_t kInfiniteTicks = 9'223'372'036'825'200'000;

Error infinite_time(const DataType& type) {
  return make_error(kBadRecord, "the time is infinite or out of range for {}", type);
}

Error misfit(std::string_view text, const DataType& type) {
  return make_error(kBadRecord, "expected a value that {} holds exactly, found '{}'", type, excerpt(text));
}

template <class T>
Result<Value> narrowed(int64_t number, const DataType& type) {
  if (!std::in_range<T>(number)) return misfit(std::to_string(number), type);
  return Value(static_cast<T>(number));
}

Result<Value> plain_value(Value raw, const DataType& type) {
  if (const auto* text = raw.get_if<std::string>(); text != nullptr && !is_utf8(*text))
    return make_error(kBadRecord, "expected UTF-8, found '{}'", excerpt(*text));
  const auto* number = raw.get_if<int64_t>();
  if (number == nullptr || type.root == TypeRoot::kBigInt) return raw;
  if (type.root == TypeRoot::kDate && (*number > kMaxFiniteDays || *number < -kMaxFiniteDays))
    return infinite_time(type);
  if (type.root == TypeRoot::kTinyInt) return narrowed<int8_t>(*number, type);
  if (type.root == TypeRoot::kSmallInt) return narrowed<int16_t>(*number, type);
  return narrowed<int32_t>(*number, type);
}

// Prints a number in two's complement, by repeated division.
Result<std::string> decimal_text(Buffer bytes, int64_t scale) {
  if (bytes.size() > kMaxDecimalBytes || scale > kMaxDecimalScale || scale < -kMaxDecimalScale) {
    return make_error(kBadRecord, "a decimal has {} bytes and the scale {}; the limits are {} and {}",
                      bytes.size(), scale, kMaxDecimalBytes, kMaxDecimalScale);
  }
  const bool negative = !bytes.empty() && bytes[0] >= 0x80;
  unsigned carry = 1;
  for (size_t i = bytes.size(); negative && i-- > 0; carry >>= 8) {
    carry += bytes[i] ^ 0xffU;
    bytes[i] = static_cast<uint8_t>(carry);
  }
  std::string reversed;
  while (std::ranges::any_of(bytes, [](uint8_t byte) { return byte != 0; })) {
    unsigned rest = 0;
    for (uint8_t& byte : bytes) {
      rest = rest << 8 | byte;
      byte = static_cast<uint8_t>(rest / 10);
      rest %= 10;
    }
    reversed += static_cast<char>('0' + rest);
  }
  if (scale < 0 && !reversed.empty()) reversed.insert(0, static_cast<size_t>(-scale), '0');
  const auto fraction = static_cast<size_t>(std::max<int64_t>(scale, 0));
  if (reversed.size() <= fraction) reversed.resize(fraction + 1, '0');
  if (fraction > 0) reversed.insert(fraction, ".");
  if (negative) reversed += '-';
  return std::string(reversed.rbegin(), reversed.rend());
}

Result<Value> decimal_value(const Value& raw, int64_t scale, const DataType& type) {
  if (const auto* text = raw.get_if<std::string>()) return parse_exact(*text, type);
  if (type.root == TypeRoot::kDecimal && scale == type.scale) {
    const auto unscaled = format::from_big_endian(raw.get<Buffer>());
    if (unscaled.ok() && format::fits_precision(*unscaled, type.precision))
      return Value(format::Decimal{*unscaled, type.precision, type.scale});
  }
  const std::string text = STROM_TRY(decimal_text(raw.get<Buffer>(), scale));
  return parse_exact(text, type);
}

Result<Value> timestamp_value(format::Int128 nanos, const DataType& type) {
  const format::Int128 rest = (nanos % 1'000'000 + 1'000'000) % 1'000'000;
  const format::Int128 millis = (nanos - rest) / 1'000'000;
  if (millis > kMaxFiniteMillis || millis < -kMaxFiniteMillis) return infinite_time(type);
  return Value(format::Timestamp{static_cast<int64_t>(millis), static_cast<int32_t>(rest)});
}

Result<Value> ticks_value(int64_t ticks, int32_t digits, const DataType& type) {
  const uint64_t per_second = digits == 3 ? 1'000 : digits == 6 ? 1'000'000 : 1'000'000'000;
  if (type.root == TypeRoot::kTime) {
    if (ticks < 0 || ticks >= 86'400'000) return misfit(fmt::format("{} ms", ticks), type);
    return Value(static_cast<int32_t>(ticks));
  }
  if (ticks >= kInfiniteTicks || ticks <= -kInfiniteTicks) return infinite_time(type);
  if (type.root != TypeRoot::kString)
    return timestamp_value(format::Int128{ticks} * (1'000'000'000 / per_second), type);
  // MySQL's TIME may be negative, or longer than a day.
  const uint64_t size = ticks < 0 ? 0 - static_cast<uint64_t>(ticks) : static_cast<uint64_t>(ticks);
  const uint64_t seconds = size / per_second;
  return Value(fmt::format("{}{:02}:{:02}:{:02}.{:0{}}", ticks < 0 ? "-" : "", seconds / 3600,
                           seconds / 60 % 60, seconds % 60, size % per_second, digits));
}

// Whether `text` is how some program prints `number`, rather than a more precise number.
template <class T>
bool prints_as(T number, std::string_view text) {
  if (!std::isfinite(number)) return true;
  std::string digits;
  for (const char c : text.substr(0, text.find_first_of("eE"))) {
    if (c >= (digits.empty() ? '1' : '0') && c <= '9') digits += c;
  }
  digits.erase(digits.find_last_not_of('0') + 1);
  const bool integer = text.find_first_of(".eE") == std::string_view::npos || text.ends_with(".0");
  // Common printers do not always choose the closest last digit of a fraction.
  if (std::ssize(digits) <=
      (integer ? std::numeric_limits<T>::digits10 : std::numeric_limits<T>::max_digits10))
    return true;
  std::string printed =
      fmt::format("{:.{}e}", std::abs(double{number}), std::min<size_t>(digits.size() - 1, 100));
  printed.erase(1, 1);
  return printed.starts_with(digits);
}

std::optional<Value> exact_value(std::string_view text, const DataType& type) {
  if (type.root == TypeRoot::kBytes || type.root == TypeRoot::kBinary) {
    const auto bytes = auth::from_base64(text);
    if (!bytes) return std::nullopt;
    return Value(Buffer(bytes->begin(), bytes->end()));
  }
  if (type.root == TypeRoot::kTime) {
    const auto time = text::parse_timestamp(fmt::format("1970-01-01 {}", text), false);
    if (!time.ok() || time->nanos_of_milli != 0) return std::nullopt;
  }
  if (type.is_nested()) return std::nullopt;
  Result<Value> value = text::parse_value(text, type);
  if (!value.ok() && (model::is_integer(type.root) || type.root == TypeRoot::kDecimal))
    value = text::parse_value(text::plain_digits(text).value_or(""), type);
  if (!value.ok()) return std::nullopt;
  if (value->is<double>() && !prints_as(value->get<double>(), text)) return std::nullopt;
  if (value->is<float>() && !prints_as(value->get<float>(), text)) return std::nullopt;
  return *std::move(value);
}

}  // namespace

Scalar Scalar::decimal(int32_t precision, int32_t scale) {
  const bool native =
      precision >= 1 && precision <= format::kMaxDecimalPrecision && scale >= 0 && scale <= precision;
  return {native ? DataType::decimal(precision, scale) : DataType::string(), Form::kDecimal, scale};
}
Scalar Scalar::time(int32_t digits) {
  return {digits == 3 ? DataType::time(3) : DataType::string(), Form::kTicks, digits};
}
Scalar Scalar::timestamp(int32_t digits) { return {DataType::timestamp(digits), Form::kTicks, digits}; }
Scalar Scalar::instant(int32_t digits) { return {DataType::timestamp_ltz(digits), Form::kTicks, digits}; }

Result<Value> Scalar::convert(Value raw) const {
  if (raw.is_null()) return raw;
  const auto part = [&](size_t index) -> const Value& { return raw.get<format::RowValue>().fields[index]; };
  switch (form) {
    case Form::kPlain:
      return plain_value(std::move(raw), type);
    case Form::kDecimal:
      return decimal_value(raw, digits, type);
    case Form::kVariableDecimal:
      if (!part(0).is<int64_t>() || !part(1).is<Buffer>()) break;
      return decimal_value(part(1), part(0).get<int64_t>(), type);
    case Form::kTicks:
      return ticks_value(raw.get<int64_t>(), digits, type);
    case Form::kSecondsAndNanos:
      if (!part(0).is<int64_t>() || !part(1).is<int64_t>()) break;
      return timestamp_value(format::Int128{part(0).get<int64_t>()} * 1'000'000'000 + part(1).get<int64_t>(),
                             type);
    case Form::kText:
      return parse_exact(raw.get<std::string>(), type);
    case Form::kUuid: {
      std::string hex = to_hex(raw.get<Buffer>());
      for (const size_t at : {20, 16, 12, 8}) hex.insert(at, "-");
      return Value(std::move(hex));
    }
    case Form::kJson:
      return raw;
  }
  return misfit(format::debug_text(raw), type);
}

std::optional<DataType> connect_primitive(std::string_view name) {
  if (name == "int8") return DataType::tiny_int();
  if (name == "int16") return DataType::small_int();
  if (name == "int32") return DataType::integer();
  if (name == "int64") return DataType::big_int();
  if (name == "float" || name == "float32") return DataType::float32();
  if (name == "double" || name == "float64") return DataType::float64();
  if (name == "boolean") return DataType::boolean();
  if (name == "string") return DataType::string();
  if (name == "bytes") return DataType::bytes();
  return std::nullopt;
}

std::optional<int32_t> integer_parameter(const ConnectParameters& parameters, const std::string& name) {
  const auto found = parameters.find(name);
  if (found == parameters.end()) return std::nullopt;
  const auto value = text::parse_value(found->second, DataType::integer());
  return value.ok() ? std::optional(value->get<int32_t>()) : std::nullopt;
}

std::optional<Scalar> connect_logical(std::string_view name, const DataType& primitive,
                                      const ConnectParameters& parameters) {
  const bool debezium = name.starts_with("io.debezium.time.");
  if (!debezium && !name.starts_with("org.apache.kafka.connect.data.")) return std::nullopt;
  name.remove_prefix(name.rfind('.') + 1);
  if (name == "Decimal" && primitive.root == TypeRoot::kBytes) {
    const auto scale = integer_parameter(parameters, "scale");
    if (!scale) return std::nullopt;
    const auto precision = integer_parameter(parameters, "connect.decimal.precision");
    return Scalar::decimal(precision.value_or(format::kMaxDecimalPrecision), *scale);
  }
  if (name == "ZonedTimestamp" && primitive.root == TypeRoot::kString)
    return Scalar{DataType::timestamp_ltz(6), Scalar::Form::kText};
  if (!model::is_integer(primitive.root)) return std::nullopt;
  if (name == "Date") return Scalar{DataType::date()};
  if (name == "Time") return Scalar::time(3);
  if (name == "MicroTime") return Scalar::time(6);
  if (name == "NanoTime") return Scalar::time(9);
  if (name == "Timestamp") return debezium ? Scalar::timestamp(3) : Scalar::instant(3);
  if (name == "MicroTimestamp") return Scalar::timestamp(6);
  if (name == "NanoTimestamp") return Scalar::timestamp(9);
  return std::nullopt;
}

Result<Value> parse_exact(std::string_view text, const DataType& type) {
  std::optional<Value> value = exact_value(text, type);
  if (!value) return misfit(text, type);
  return *std::move(value);
}

}  // namespace strom::ingest::topic
