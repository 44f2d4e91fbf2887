#include "iceberg/datum.h"

#include <cmath>

#include "base/endian.h"
#include "base/strings.h"

namespace strom::iceberg {
namespace {

constexpr char32_t kLastCodePoint = 0x10ffff;
constexpr char32_t kFirstSurrogate = 0xd800;
constexpr char32_t kAfterSurrogates = 0xe000;

template <class T>
std::string little_endian(T value) {
  return {reinterpret_cast<const char*>(&value), sizeof value};
}

Datum integer_datum(const format::Value& value) {
  if (const auto* number = value.get_if<int8_t>()) return int64_t{*number};
  if (const auto* number = value.get_if<int16_t>()) return int64_t{*number};
  if (const auto* number = value.get_if<int32_t>()) return int64_t{*number};
  if (const auto* number = value.get_if<int64_t>()) return *number;
  return {};
}

Datum microseconds_datum(const format::Value& value) {
  const auto* timestamp = value.get_if<format::Timestamp>();
  if (timestamp == nullptr) return {};
  const format::Int128 micros = format::Int128{timestamp->millis} * 1000 + timestamp->nanos_of_milli / 1000;
  if (micros < INT64_MIN || micros > INT64_MAX) return {};
  return static_cast<int64_t>(micros);
}

format::Value integer_value(int64_t number, model::TypeRoot root) {
  using enum model::TypeRoot;
  switch (root) {
    case kBoolean:
      return number != 0;
    case kTinyInt:
      return static_cast<int8_t>(number);
    case kSmallInt:
      return static_cast<int16_t>(number);
    case kInteger:
    case kDate:
      return static_cast<int32_t>(number);
    case kTime:
      return static_cast<int32_t>(number / 1000);
    case kBigInt:
      return number;
    case kTimestamp:
    case kTimestampLtz: {
      const int64_t rest = (number % 1000 + 1000) % 1000;
      return format::Timestamp{number / 1000 - (number % 1000 < 0 ? 1 : 0),
                               static_cast<int32_t>(rest * 1000)};
    }
    default:
      return {};
  }
}

struct CodePoint {
  char32_t value = 0;
  size_t begin = 0;
  size_t end = 0;
};

// The first `limit` code points; nullopt if they are not valid UTF-8.
std::optional<std::vector<CodePoint>> code_points(std::string_view text, size_t limit) {
  std::vector<CodePoint> points;
  for (size_t at = 0; at < text.size() && points.size() < limit; at = points.back().end) {
    const auto [value, size] = first_character(text.substr(at));
    if (size == 0) return std::nullopt;
    points.push_back({value, at, at + size});
  }
  return points;
}

std::optional<std::string> truncate_string(const std::string& text, size_t length, bool up) {
  auto points = code_points(text, length);
  if (!points) return std::nullopt;
  const size_t end = points->empty() ? 0 : points->back().end;
  if (!up || end == text.size()) return text.substr(0, end);
  while (!points->empty() && points->back().value == kLastCodePoint) points->pop_back();
  if (points->empty()) return std::nullopt;
  const char32_t next = points->back().value + 1;
  std::string raised = text.substr(0, points->back().begin);
  append_utf8(raised, next == kFirstSurrogate ? kAfterSurrogates : next);
  return raised;
}

std::optional<std::string> truncate_bytes(const std::string& bytes, size_t length, bool up) {
  std::string prefix = bytes.substr(0, length);
  if (!up || prefix.size() == bytes.size()) return prefix;
  while (prefix.ends_with('\xff')) prefix.pop_back();
  if (prefix.empty()) return std::nullopt;
  prefix.back() = static_cast<char>(static_cast<uint8_t>(prefix.back()) + 1);
  return prefix;
}

std::optional<std::string> encode_bound(const Datum& datum, const Field& field, size_t length, bool up) {
  if (const auto* number = std::get_if<int64_t>(&datum)) {
    if (field.kind == Kind::kBoolean) return little_endian(static_cast<uint8_t>(*number));
    if (field.kind == Kind::kInt || field.kind == Kind::kDate)
      return little_endian(static_cast<int32_t>(*number));
    return little_endian(*number);
  }
  if (const auto* real = std::get_if<double>(&datum)) {
    if (std::isnan(*real)) return std::nullopt;
    // Java orders -0.0 before 0.0, and other readers take them as equal.
    const double bound = *real == 0 ? std::copysign(0.0, up ? 1.0 : -1.0) : *real;
    return field.kind == Kind::kFloat ? little_endian(static_cast<float>(bound)) : little_endian(bound);
  }
  if (const auto* unscaled = std::get_if<format::Int128>(&datum))
    return strom::to_string(format::to_big_endian(*unscaled));
  const auto* text = std::get_if<std::string>(&datum);
  if (text == nullptr) return std::nullopt;
  return field.kind == Kind::kString ? truncate_string(*text, length, up) : truncate_bytes(*text, length, up);
}

}  // namespace

bool is_nan(const Datum& datum) {
  const auto* real = std::get_if<double>(&datum);
  return real != nullptr && std::isnan(*real);
}

bool is_less(const Datum& a, const Datum& b) { return a.index() == b.index() && a < b; }

std::string partition_key(const Partition& partition) {
  std::string key;
  for (const Datum& datum : partition) {
    key += static_cast<char>(datum.index());
    if (const auto* number = std::get_if<int64_t>(&datum)) key += little_endian(*number);
    if (const auto* real = std::get_if<double>(&datum); real != nullptr)
      key += little_endian(std::isnan(*real) ? std::nan("") : *real);
    if (const auto* unscaled = std::get_if<format::Int128>(&datum)) key += little_endian(*unscaled);
    if (const auto* text = std::get_if<std::string>(&datum)) key += little_endian(text->size()) + *text;
  }
  return key;
}

Datum to_datum(const format::Value& value, const Field& field) {
  switch (field.kind) {
    case Kind::kBoolean:
      return value.is<bool>() ? Datum(int64_t{value.get<bool>() ? 1 : 0}) : Datum();
    case Kind::kInt:
    case Kind::kLong:
    case Kind::kDate:
      return integer_datum(value);
    case Kind::kTime:
      return value.is<int32_t>() ? Datum(int64_t{value.get<int32_t>()} * 1000) : Datum();
    case Kind::kTimestamp:
    case Kind::kTimestampTz:
      return microseconds_datum(value);
    case Kind::kFloat:
    case Kind::kDouble:
      if (value.is<float>()) return double{value.get<float>()};
      return value.is<double>() ? Datum(value.get<double>()) : Datum();
    case Kind::kString:
    case Kind::kBinary:
      if (value.is<Buffer>()) return strom::to_string(value.get<Buffer>());
      return value.is<std::string>() ? Datum(value.get<std::string>()) : Datum();
    case Kind::kDecimal: {
      const auto* decimal = value.get_if<format::Decimal>();
      return decimal != nullptr && decimal->scale == field.scale ? Datum(decimal->unscaled) : Datum();
    }
    default:
      return {};
  }
}

Datum to_upper_datum(const format::Value& value, const Field& field) {
  Datum datum = to_datum(value, field);
  if (field.kind == Kind::kTime && !is_null(datum)) std::get<int64_t>(datum) += 999;
  return datum;
}

format::Value to_value(const Datum& datum, const model::DataType& type) {
  using enum model::TypeRoot;
  if (const auto* number = std::get_if<int64_t>(&datum)) return integer_value(*number, type.root);
  if (const auto* real = std::get_if<double>(&datum)) {
    if (type.root == kFloat) return static_cast<float>(*real);
    if (type.root == kDouble) return *real;
  }
  if (const auto* text = std::get_if<std::string>(&datum)) {
    if (type.root == kChar || type.root == kString) return *text;
    if (type.root == kBinary || type.root == kBytes) return Buffer(text->begin(), text->end());
  }
  return {};
}

std::optional<std::string> encode_lower_bound(const Datum& datum, const Field& field, size_t length) {
  return encode_bound(datum, field, length, false);
}

std::optional<std::string> encode_upper_bound(const Datum& datum, const Field& field, size_t length) {
  return encode_bound(datum, field, length, true);
}

Datum decode_bound(const std::optional<std::string>& bytes, const Field& field) {
  if (!bytes || field.is_nested() || field.kind == Kind::kUnsupported) return {};
  if (field.kind == Kind::kString || field.kind == Kind::kBinary) return *bytes;
  const ByteView view = as_bytes(*bytes);
  if (field.kind == Kind::kDecimal) {
    const auto unscaled = format::from_big_endian(view);
    return unscaled.ok() ? Datum(*unscaled) : Datum();
  }
  if (field.kind == Kind::kBoolean) return view.size() == 1 ? Datum(int64_t{view[0] != 0 ? 1 : 0}) : Datum();
  // The size tells the type that the column had when the file was written.
  if (view.size() == 4) {
    return field.is_floating() ? Datum(double{load_le<float>(view.data())})
                               : Datum(int64_t{load_le<int32_t>(view.data())});
  }
  if (view.size() != 8) return {};
  return field.is_floating() ? Datum(load_le<double>(view.data())) : Datum(load_le<int64_t>(view.data()));
}

}  // namespace strom::iceberg
