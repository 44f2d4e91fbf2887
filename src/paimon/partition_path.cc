#include "paimon/partition_path.h"

#include <algorithm>

#include "base/strings.h"
#include "model/partition.h"

namespace strom::paimon {
namespace {

constexpr int64_t kMillisPerDay = 86'400'000;

std::string clock_text(int64_t millis) {
  return fmt::format("{:02}:{:02}:{:02}", millis / 3'600'000, millis / 60'000 % 60, millis / 1000 % 60);
}

// At most `precision` fractional digits, without trailing zeros after the first.
std::string time_text(int32_t millis, int32_t precision) {
  if (precision == 0) return clock_text(millis);
  std::string fraction = fmt::format("{:03}", millis % 1000);
  while (fraction.size() > 1 && fraction.back() == '0') fraction.pop_back();
  return clock_text(millis) + "." + fraction.substr(0, static_cast<size_t>(precision));
}

// At least `precision` fractional digits.
std::string timestamp_text(const format::Timestamp& time, int32_t precision) {
  const int64_t rest = time.millis % kMillisPerDay;
  const int64_t of_day = rest < 0 ? rest + kMillisPerDay : rest;
  const auto day = static_cast<int32_t>(time.millis / kMillisPerDay - (rest < 0 ? 1 : 0));
  std::string fraction = fmt::format("{:03}{:06}", of_day % 1000, time.nanos_of_milli);
  while (std::ssize(fraction) > precision && fraction.back() == '0') fraction.pop_back();
  return fmt::format("{} {}{}{}", model::partition_value_of_date(day), clock_text(of_day),
                     fraction.empty() ? "" : ".", fraction);
}

std::string java_float_text(std::string name) {
  std::ranges::replace(name, '_', '.');
  return name.ends_with("Inf") ? name + "inity" : name;
}

// As Java decodes bytes: each malformed sequence becomes U+FFFD.
std::string replace_invalid_utf8(ByteView bytes) {
  std::string text;
  for (size_t at = 0; at < bytes.size();) {
    const uint8_t lead = bytes[at];
    const size_t length = lead < 0x80   ? 1
                          : lead < 0xc2 ? 0
                          : lead < 0xe0 ? 2
                          : lead < 0xf0 ? 3
                          : lead < 0xf5 ? 4
                                        : 0;
    size_t valid = 1;
    for (; valid < length && at + valid < bytes.size(); ++valid) {
      const uint8_t low = valid > 1 ? 0x80 : lead == 0xe0 ? 0xa0 : lead == 0xf0 ? 0x90 : 0x80;
      const uint8_t high = valid == 1 && lead == 0xf4 ? 0x8f : 0xbf;
      if (bytes[at + valid] < low || bytes[at + valid] > high) break;
    }
    const bool well_formed = valid == length && (lead != 0xed || bytes[at + 1] < 0xa0);  // not a surrogate
    text += well_formed ? as_text(bytes.subspan(at, valid)) : "\xef\xbf\xbd";
    at += valid;
  }
  return text;
}

std::string partition_text(const model::DataType& type, const format::Value& value) {
  using enum model::TypeRoot;
  if (value.is_null()) return "";
  switch (type.root) {
    case kChar:
    case kString:
      return value.get<std::string>();
    case kBinary:
    case kBytes:
      return replace_invalid_utf8(value.get<Buffer>());
    case kFloat:
      return java_float_text(model::partition_value_of_float(value.get<float>()));
    case kDouble:
      return java_float_text(model::partition_value_of_double(value.get<double>()));
    case kDate:
      return model::partition_value_of_date(value.get<int32_t>());
    case kTime:
      return time_text(value.get<int32_t>(), type.precision);
    case kTimestamp:
    case kTimestampLtz:
      return timestamp_text(value.get<format::Timestamp>(), type.precision);
    default:
      return format::debug_text(value);  // booleans, integers and decimals
  }
}

std::string escape_path_name(std::string_view name) {
  std::string escaped;
  for (const char c : name) {
    const auto byte = static_cast<uint8_t>(c);
    const bool special = byte < ' ' || std::string_view("\"#%'*/:=?\\\x7f{}[]^").contains(c);
    escaped += special ? percent_encode({&c, 1}) : std::string(1, c);
  }
  return escaped;
}

}  // namespace

Result<std::string> bucket_path(const TableSchema& schema, const BucketKey& bucket) {
  const model::DataType type = schema.row_type(schema.partition_keys);
  const Values values = STROM_TRY(decode_binary_row(type, bucket.partition));
  std::string path;
  for (size_t i = 0; i < values.size(); ++i) {
    std::string text = partition_text(type.fields[i].type, values[i]);
    if (text.find_first_not_of(" \t\n\v\f\r\x1c\x1d\x1e\x1f") == std::string::npos)
      text = schema.option("partition.default-name", "__DEFAULT_PARTITION__");
    path += fmt::format("{}={}/", escape_path_name(type.fields[i].name), escape_path_name(text));
  }
  return fmt::format("{}bucket-{}", path, bucket.bucket);
}

}  // namespace strom::paimon
