#include "text/record_text.h"

#include <algorithm>

#include "base/display_text.h"
#include "base/endian.h"
#include "base/strings.h"
#include "json/syntax.h"

namespace strom::text {

namespace {

// Logs may have colours, but other control characters mean binary data, such as a small integer.
bool is_readable(std::string_view bytes) {
  const auto is_control = [](unsigned char c) {
    return (c < ' ' && c != '\t' && c != '\n' && c != '\r' && c != 0x1b) || c == 0x7f;
  };
  return std::ranges::none_of(bytes, is_control) && is_utf8(bytes);
}

json::Ordered part_json(const std::optional<PartText>& part, const format::Value& bytes, size_t max_bytes) {
  json::Ordered json;
  if (!part) return json;
  json["format"] = format_name(part->format);
  json["text"] = utf8_prefix(part->text, max_bytes);
  json["truncated"] = part->text.size() > max_bytes;
  json["size"] = bytes.get<Buffer>().size();
  json["schema_id"] = part->schema_id > 0 ? json::Ordered(part->schema_id) : json::Ordered();
  json["problem"] = part->problem.empty() ? json::Ordered() : json::Ordered(part->problem);
  return json;
}

}  // namespace

std::string_view format_name(PartFormat format) {
  constexpr std::array kNames = {"text", "json", "binary", "avro", "protobuf", "json-schema"};
  return kNames.at(static_cast<size_t>(format));
}

std::optional<int32_t> framed_schema_id(ByteView bytes) {
  if (bytes.size() < kFramingBytes || bytes[0] != 0) return std::nullopt;
  const auto id = load_be<int32_t>(&bytes[1]);
  return id > 0 ? std::optional(id) : std::nullopt;
}

std::optional<PartText> part_text(const format::Value& bytes, const DecodeFramed& decode) {
  const auto* raw = bytes.get_if<Buffer>();
  if (raw == nullptr) return std::nullopt;
  if (const std::string_view text = as_text(*raw); is_readable(text)) {
    const bool is_json = trim(text).find_first_of("{[") == 0 && json::is_valid(text);
    return PartText{is_json ? PartFormat::kJson : PartFormat::kText, std::string(text), is_json};
  }
  PartText part{.format = PartFormat::kBinary};
  if (const auto id = decode ? framed_schema_id(*raw) : std::nullopt) {
    Result<PartText> decoded = decode(*id, ByteView(*raw).subspan(kFramingBytes));
    if (decoded.ok()) {
      decoded->schema_id = *id;
      return *std::move(decoded);
    }
    part.schema_id = *id;
    part.problem = decoded.error().message;
  }
  part.text = "0x" + to_hex(*raw);
  return part;
}

std::string headers_text(const format::Value& headers) {
  if (headers.is_null()) return "{}";
  std::string members;
  for (const format::Value& header : headers.get<format::ArrayValue>().elements) {
    const std::vector<format::Value>& pair = header.get<format::RowValue>().fields;
    const std::optional<PartText> value = part_text(pair[1]);
    members += fmt::format("{}{}:{}", members.empty() ? "" : ",",
                           json::print(json::Sorted(pair[0].get<std::string>())),
                           value ? json::print(json::Sorted(value->text)) : "null");
  }
  return "{" + members + "}";
}

const std::optional<PartText>& RecordText::part(size_t column) {
  auto& known = parts_.at(column);
  if (!known.has_value()) known.emplace(part_text(fields_[column], decode_));
  return *known;
}

std::string RecordText::problem() const {
  for (const size_t column : {kRecordValue, kRecordKey}) {
    const auto& known = parts_.at(column);
    if (known.has_value() && known->has_value() && !(*known)->problem.empty()) return (*known)->problem;
  }
  return {};
}

json::Ordered RecordText::to_json(size_t max_bytes) {
  constexpr size_t kMaxShownHeaders = 100;
  json::Ordered json;
  json["key"] = part_json(part(kRecordKey), fields_[kRecordKey], max_bytes);
  json["value"] = part_json(part(kRecordValue), fields_[kRecordValue], max_bytes);
  const auto* time = fields_[kRecordTimestamp].get_if<format::Timestamp>();
  json["timestamp"] = time != nullptr ? json::Ordered(time->millis) : json::Ordered();
  const auto* all = fields_[kRecordHeaders].get_if<format::ArrayValue>();
  const size_t count = all != nullptr ? all->elements.size() : 0;
  json["headers"] = json::Ordered::array();
  for (size_t i = 0; i < std::min(count, kMaxShownHeaders); ++i) {
    const std::vector<format::Value>& pair = all->elements[i].get<format::RowValue>().fields;
    json::Ordered header;
    header["key"] = utf8_prefix(pair[0].get<std::string>(), max_bytes);
    header["value"] = part_json(part_text(pair[1]), pair[1], max_bytes);
    json["headers"].push_back(std::move(header));
  }
  json["header_count"] = count;
  return json;
}

Result<Buffer> part_bytes(std::string_view text, std::string_view format) {
  if (format == "hex") {
    const std::string_view digits = text.substr(text.starts_with("0x") ? 2 : 0);
    Buffer bytes = from_hex(digits);
    if (bytes.size() * 2 == digits.size()) return bytes;
    return make_error(ErrorCode::kInvalidConfig, "expected pairs of hexadecimal digits, found '{}'",
                      excerpt(text));
  }
  if (format == "json" && !json::is_valid(text))
    return make_error(ErrorCode::kInvalidConfig, "expected JSON, found '{}'", excerpt(text));
  return Buffer(text.begin(), text.end());
}

}  // namespace strom::text
