// The decoder of values.h, with the binary format.
#include "pgwire/decode.h"

#include <bit>

#include "base/strings.h"
#include "pgwire/calendar.h"
#include "pgwire/datetime.h"
#include "pgwire/numbers.h"

namespace strom::pgwire {

namespace {

Error invalid_binary(Oid type) {
  return make_error(kInvalidBinary, "incorrect binary data format for type {}", type_name({type}));
}

template <class T>
T field_at(std::string_view bytes, size_t offset = 0) {
  return load_be<T>(as_bytes(bytes).data() + offset);
}

Result<format::Value> decode_checked_text(std::string_view text, Oid type, const ValueStyle& style) {
  for (size_t at = 0; at < text.size();) {
    const auto [code, size] = first_character(text.substr(at));
    if (code == 0) {
      return make_error(kInvalidEncoding, "invalid byte sequence for encoding \"UTF8\": 0x{:02x}",
                        static_cast<uint8_t>(text[at]));
    }
    at += size;
  }
  return decode_text(text, type, style);
}

// `unit` is the size of a day.
template <class T>
Result<format::Value> decode_since_2000(std::string_view bytes, int64_t unit, int64_t last_day) {
  constexpr T kMax = std::numeric_limits<T>::max();
  const T value = field_at<T>(bytes);
  if (value == kMax || value < -kMax) return format::Value(static_cast<T>(value < 0 ? -kMax : kMax));
  const int64_t day = floor_divide(value, unit) + kEpochDays;
  if (day < kFirstDay || day > last_day)
    return make_error(kDatetimeOverflow, "date or timestamp out of range");
  return format::Value(static_cast<T>(value + kEpochDays * unit));
}

Result<format::Value> decode_binary_time(std::string_view bytes, Oid type) {
  const auto micros = field_at<int64_t>(bytes);
  const int64_t west = type == oid::kTimetz ? field_at<int32_t>(bytes, 8) : 0;
  if (micros < 0 || micros > kDayMicros || std::abs(west) >= 16 * 3600)
    return make_error(kDatetimeOverflow, "time out of range");
  if (type == oid::kTime) return format::Value(micros);
  std::string text;
  append_time(text, micros);
  append_offset(text, static_cast<int32_t>(-west));
  return format::Value(std::move(text));
}

Result<format::Value> decode_binary_array(std::string_view bytes, Oid type) {
  if (bytes.size() < 12) return invalid_binary(type);
  const auto dimensions = field_at<uint32_t>(bytes);
  const Oid element = element_of(type);
  const auto given = field_at<Oid>(bytes, 8);
  if (dimensions > 1) return several_dimensions();
  if ((given != element && !(is_text(given) && is_text(element))) ||
      bytes.size() < 12 + 8 * size_t{dimensions})
    return invalid_binary(type);
  const size_t count = dimensions == 0 ? 0 : field_at<uint32_t>(bytes, 12);
  if (count > kMaxArrayElements) return too_many_elements();
  bytes.remove_prefix(12 + 8 * size_t{dimensions});
  format::ArrayValue array;
  while (array.elements.size() < count) {
    const int32_t length = bytes.size() < 4 ? -2 : field_at<int32_t>(bytes);
    const size_t size = length < 0 ? 0 : static_cast<size_t>(length);
    if (length < -1 || size > bytes.size() - 4) return invalid_binary(type);
    array.elements.emplace_back();
    if (length >= 0) array.elements.back() = STROM_TRY(decode_binary(bytes.substr(4, size), element));
    bytes.remove_prefix(4 + size);
  }
  if (!bytes.empty()) return invalid_binary(type);
  return format::Value(std::move(array));
}

std::string uuid_of_bytes(std::string_view bytes) {
  std::string text = to_hex(as_bytes(bytes));
  for (const size_t at : {8, 13, 18, 23}) text.insert(at, "-");
  return text;
}

}  // namespace

Result<format::Value> decode_binary(std::string_view bytes, Oid type) {
  using format::Value;
  const ScalarType* scalar = find_scalar(type);
  if (scalar == nullptr) return decode_binary_array(bytes, type);
  if (scalar->size > 0 && type != oid::kName && std::ssize(bytes) != scalar->size)
    return invalid_binary(type);
  switch (type) {
    case oid::kBool:
      return Value(bytes.front() != 0);
    case oid::kInt2:
      return Value(int64_t{field_at<int16_t>(bytes)});
    case oid::kInt4:
      return Value(int64_t{field_at<int32_t>(bytes)});
    case oid::kInt8:
      return Value(field_at<int64_t>(bytes));
    case oid::kOid:
      return Value(int64_t{field_at<uint32_t>(bytes)});
    case oid::kFloat4:
      return Value(std::bit_cast<float>(field_at<uint32_t>(bytes)));
    case oid::kFloat8:
      return Value(std::bit_cast<double>(field_at<uint64_t>(bytes)));
    case oid::kNumeric:
      return Value(STROM_TRY(numeric_from_binary(bytes)));
    case oid::kBytea:
      return Value(Buffer(bytes.begin(), bytes.end()));
    case oid::kUuid:
      return Value(uuid_of_bytes(bytes));
    case oid::kDate:
      return decode_since_2000<int32_t>(bytes, 1, kLastDay);
    case oid::kTime:
    case oid::kTimetz:
      return decode_binary_time(bytes, type);
    case oid::kTimestamp:
    case oid::kTimestamptz:
      return decode_since_2000<int64_t>(bytes, kDayMicros, kLastTimestampDay);
    case oid::kInterval:
      return Interval{field_at<int32_t>(bytes, 12), field_at<int32_t>(bytes, 8), field_at<int64_t>(bytes)}
          .value();
    case oid::kJsonb:
      if (!bytes.starts_with('\1')) return invalid_binary(type);
      return decode_checked_text(bytes.substr(1), type, {});
    default:
      return decode_checked_text(bytes, type, {});
  }
}

Result<format::Value> decode(std::string_view bytes, Oid type, bool binary, const ValueStyle& style) {
  if (is_untyped(type)) type = oid::kText;
  if (!is_supported(type))
    return make_error(kNotSupported, "values of the type with OID {} are not supported; send text instead",
                      type);
  return binary ? decode_binary(bytes, type) : decode_checked_text(bytes, type, style);
}

}  // namespace strom::pgwire
