// parse_json() of json_value.h.
#include <algorithm>
#include <array>
#include <span>

#include "base/display_text.h"
#include "text/json_value.h"

namespace strom::text {

namespace {

// JSON in which null stands in for the NaN and infinities that Python and others write without quotes.
struct FiniteJson {
  std::string text;
  std::vector<std::string_view> nulls;  // What each null of the text was, in order.
};

FiniteJson replace_non_finite(std::string_view text) {
  static constexpr std::array<std::string_view, 4> kWords{"null", "NaN", "Infinity", "-Infinity"};
  FiniteJson finite;
  bool in_string = false;
  while (!text.empty()) {
    const auto word =
        in_string ? kWords.end()
                  : std::ranges::find_if(kWords, [&](std::string_view one) { return text.starts_with(one); });
    if (word != kWords.end() && finite.nulls.size() <= kMaxJsonValues) {
      finite.text += "null";
      finite.nulls.push_back(*word);
      text.remove_prefix(word->size());
      continue;
    }
    if (text[0] == '"') in_string = !in_string;
    const std::string_view copied = text.substr(0, in_string && text[0] == '\\' ? 2 : 1);
    finite.text += copied;
    text.remove_prefix(copied.size());
  }
  return finite;
}

// Gives each null the word that it stood in for, in the form of a number that keeps its digits.
void restore_non_finite(Json& json, std::span<const std::string_view>& nulls) {
  if (json.is_structured()) {
    for (Json& child : json) restore_non_finite(child, nulls);
  } else if (json.is_null() && !nulls.empty()) {
    if (nulls[0] != "null") json = Json::binary(std::vector<uint8_t>(nulls[0].begin(), nulls[0].end()));
    nulls = nulls.subspan(1);
  }
}

Result<Json> parse_document(std::string_view text, std::string_view expected) {
  using enum json::ParseError::Kind;
  constexpr json::ParseOptions kOptions{
      .max_depth = kMaxJsonDepth, .max_values = kMaxJsonValues, .unique_names = true, .keep_digits = true};
  Json json;
  const auto error = json::parse_into(json, text, kOptions);
  if (!error) return json;
  if (error->kind == kRepeatedName)
    return make_error(ErrorCode::kCorruptRecord, "the field '{}' appears twice", excerpt(error->detail));
  if (error->kind == kTooLarge)
    return make_error(ErrorCode::kCorruptRecord, "the record has more than {} JSON values", kMaxJsonValues);
  if (error->kind == kTooDeep)
    return make_error(ErrorCode::kCorruptRecord, "the JSON is nested deeper than {} levels", kMaxJsonDepth);
  if (!is_utf8(text)) {
    return make_error(ErrorCode::kCorruptRecord,
                      "the text is not UTF-8; give its encoding, such as --encoding windows-1252");
  }
  constexpr size_t kContext = 30;
  if (text.size() <= 2 * kContext)
    return make_error(ErrorCode::kCorruptRecord, "expected {}, found '{}'", expected, excerpt(text));
  const size_t at = std::min(error->position, text.size());
  return make_error(ErrorCode::kCorruptRecord, "expected {}, found a syntax error at byte {}, after '{}'",
                    expected, at,
                    printable(text.substr(at - std::min(at, kContext), std::min(at, kContext))));
}

}  // namespace

Result<Json> parse_json(std::string_view text, const model::DataType& type) {
  return parse_document(text, type.to_string() + " as JSON");
}

Result<Json> parse_json_record(std::string_view text) {
  Result<Json> parsed = parse_document(text, "a JSON object");
  if (!parsed.ok() && (text.contains("NaN") || text.contains("Infinity"))) {
    const FiniteJson finite = replace_non_finite(text);
    parsed = parse_document(finite.text, "a JSON object");
    std::span nulls(finite.nulls);
    if (parsed.ok()) restore_non_finite(*parsed, nulls);
  }
  if (!parsed.ok()) return parsed;
  Json record = *std::move(parsed);
  if (record.is_object()) return record;
  return make_error(ErrorCode::kCorruptRecord, "expected a JSON object, found '{}'", excerpt(text));
}

std::string json_source_text(const Json& json) {
  if (json.is_binary()) return {json.get_binary().begin(), json.get_binary().end()};
  if (!json.is_structured()) return json::print(json);
  std::string text;
  for (const auto& member : json.items()) {
    if (!text.empty()) text += ',';
    if (json.is_object()) text += json_source_text(member.key()) + ":";
    text += json_source_text(member.value());
  }
  return json.is_object() ? "{" + text + "}" : "[" + text + "]";
}

}  // namespace strom::text
