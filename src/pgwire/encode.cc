// The encoder of values.h.
#include <algorithm>
#include <bit>

#include "base/strings.h"
#include "pgwire/calendar.h"
#include "pgwire/datetime.h"
#include "pgwire/nested_json.h"
#include "pgwire/numbers.h"
#include "pgwire/values.h"

namespace strom::pgwire {

namespace {

using format::Value;

int64_t any_integer(const Value& value) {
  if (const auto* number = value.get_if<int32_t>()) return *number;
  if (const auto* number = value.get_if<int16_t>()) return *number;
  if (const auto* number = value.get_if<int8_t>()) return *number;
  return value.get<int64_t>();
}

std::string numeric_text(const Value& value) {
  if (const auto* text = value.get_if<std::string>()) return *text;
  if (const auto* decimal = value.get_if<format::Decimal>()) return format::to_text(*decimal);
  return std::to_string(any_integer(value));
}

// Clients decode text as UTF-8, and C clients end it at a NUL.
void append_valid_text(std::string& out, std::string_view text) {
  size_t copied = 0;
  for (size_t at = 0; at < text.size();) {
    const auto byte = static_cast<uint8_t>(text[at]);
    const size_t size = byte == 0 ? 0 : byte < 0x80 ? 1 : first_character(text.substr(at)).size;
    if (size == 0) {
      out.append(text.substr(copied, at - copied)).append("\ufffd");
      copied = at + 1;
    }
    at += size == 0 ? 1 : size;
  }
  out += text.substr(copied);
}

void encode_text(std::string& out, const Value& value, Oid type, const ValueStyle& style) {
  switch (type) {
    case oid::kBool:
      return out.push_back(value.get<bool>() ? 't' : 'f');
    case oid::kInt2:
    case oid::kInt4:
    case oid::kInt8:
    case oid::kOid: {
      const fmt::format_int digits(any_integer(value));
      out.append(digits.data(), digits.size());
      return;
    }
    case oid::kFloat4:
      return append_float(out, value.get<float>(), style.extra_float_digits);
    case oid::kFloat8:
      return append_float(out, value.get<double>(), style.extra_float_digits);
    case oid::kNumeric:
      out += numeric_text(value);
      return;
    case oid::kBytea:
      out.append("\\x").append(to_hex(value.get<Buffer>()));
      return;
    case oid::kDate:
      return append_date(out, value.get<int32_t>());
    case oid::kTime:
      return append_time(out, time_micros(value));
    case oid::kTimestamp:
    case oid::kTimestamptz:
      return append_timestamp(out, timestamp_micros(value),
                              type == oid::kTimestamptz ? &style.zone : nullptr);
    case oid::kInterval:
      return append_interval(out, Interval::of(value), style.iso_intervals);
    default:
      return append_valid_text(out, value.get<std::string>());
  }
}

// The extreme values of T are the infinities, and stand for whatever does not fit.
template <class T>
void append_since_2000(std::string& out, T since_1970, T shift) {
  constexpr T kMax = std::numeric_limits<T>::max();
  append_be<T>(out, since_1970 == kMax ? kMax : since_1970 <= shift - kMax ? -kMax - 1 : since_1970 - shift);
}

void encode_binary_time(std::string& out, const Value& value, Oid type) {
  if (type == oid::kDate) return append_since_2000(out, value.get<int32_t>(), kEpochDays);
  if (type == oid::kTime) return append_be(out, time_micros(value));
  if (type == oid::kTimetz) {
    const Result<ZonedTime> time = parse_time(value.get<std::string>(), {});
    append_be(out, time.ok() ? time->micros : 0);
    return append_be(out, time.ok() ? -time->offset : 0);
  }
  if (type != oid::kInterval) return append_since_2000(out, timestamp_micros(value), kEpochDays * kDayMicros);
  const Interval interval = Interval::of(value);
  append_be(out, interval.micros);
  append_be(out, interval.days);
  append_be(out, interval.months);
}

void encode_binary(std::string& out, const Value& value, Oid type) {
  switch (type) {
    case oid::kBool:
      return out.push_back(value.get<bool>() ? '\1' : '\0');
    case oid::kInt2:
      return append_be(out, static_cast<int16_t>(any_integer(value)));
    case oid::kInt4:
    case oid::kOid:
      return append_be(out, static_cast<uint32_t>(any_integer(value)));
    case oid::kInt8:
      return append_be(out, any_integer(value));
    case oid::kFloat4:
      return append_be(out, std::bit_cast<uint32_t>(value.get<float>()));
    case oid::kFloat8:
      return append_be(out, std::bit_cast<uint64_t>(value.get<double>()));
    case oid::kNumeric:
      return append_binary_numeric(out, numeric_text(value));
    case oid::kBytea:
      out += as_text(value.get<Buffer>());
      return;
    case oid::kDate:
    case oid::kTime:
    case oid::kTimetz:
    case oid::kTimestamp:
    case oid::kTimestamptz:
    case oid::kInterval:
      return encode_binary_time(out, value, type);
    case oid::kUuid: {
      std::string digits = value.get<std::string>();
      std::erase(digits, '-');
      out += as_text(from_hex(digits));
      return;
    }
    case oid::kChar:
      return out.push_back(value.get<std::string>().empty() ? '\0' : value.get<std::string>().front());
    default:
      if (type == oid::kJsonb) out += '\1';  // the version of the format
      return append_valid_text(out, value.get<std::string>());
  }
}

void append_array_element(std::string& out, std::string_view text) {
  const bool quoted = text.empty() || equal_ignoring_case(text, "NULL") ||
                      text.find_first_of("{},\"\\ \t\n\r\v\f") != std::string_view::npos;
  if (quoted) out += '"';
  for (const char c : text) {
    if (c == '"' || c == '\\') out += '\\';
    out += c;
  }
  if (quoted) out += '"';
}

void encode_array(std::string& out, const std::vector<Value>& elements, Oid type, bool binary,
                  const ValueStyle& style) {
  if (binary) {
    append_be<int32_t>(out, elements.empty() ? 0 : 1);
    append_be<int32_t>(out, std::ranges::any_of(elements, &Value::is_null) ? 1 : 0);
    append_be(out, type);
    if (elements.empty()) return;
    append_be(out, static_cast<int32_t>(elements.size()));
    append_be<int32_t>(out, 1);
    for (const Value& element : elements) write_column(out, element, type, true, style);
    return;
  }
  out += '{';
  std::string text;
  for (const Value& element : elements) {
    if (&element != elements.data()) out += ',';
    if (element.is_null()) {
      out += "NULL";
      continue;
    }
    text.clear();
    encode_text(text, element, type, style);
    append_array_element(out, text);
  }
  out += '}';
}

// `write` appends the value, and the length is then put before it.
template <class Write>
void write_with_length(std::string& out, const Value& value, const Write& write) {
  append_be<int32_t>(out, -1);
  if (value.is_null()) return;
  const size_t start = out.size();
  write();
  store_be(reinterpret_cast<uint8_t*>(out.data()) + start - 4, static_cast<int32_t>(out.size() - start));
}

}  // namespace

void encode(std::string& out, const Value& value, Oid type, bool binary, const ValueStyle& style) {
  if (const auto* array = value.get_if<format::ArrayValue>())
    return encode_array(out, array->elements, element_of(type), binary, style);
  return binary ? encode_binary(out, value, type) : encode_text(out, value, type, style);
}

void write_column(std::string& out, const Value& value, Oid type, bool binary, const ValueStyle& style) {
  write_with_length(out, value, [&] { encode(out, value, type, binary, style); });
}

void write_column(std::string& out, const Value& value, const model::DataType& type, bool binary,
                  const ValueStyle& style) {
  const Oid own = type_of(type).oid;
  if (own != oid::kJson) return write_column(out, value, own, binary, style);
  write_with_length(out, value, [&] { append_json(out, value, type, style); });
}

}  // namespace strom::pgwire
