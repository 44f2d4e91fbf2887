#include "text/cell_text.h"

#include <algorithm>

#include "base/display_text.h"
#include "base/strings.h"
#include "text/json_value.h"
#include "text/value_text.h"

namespace strom::text {

namespace {

bool is_one_of(std::string_view text, std::initializer_list<std::string_view> lowercase) {
  return std::ranges::any_of(
      lowercase, [&](std::string_view word) { return std::ranges::equal(text, word, {}, ascii_lower); });
}

Result<format::Value> parse_bytes_cell(std::string_view text, const model::DataType& type) {
  std::string hex(text.substr(text.starts_with("0x") ? 2 : 0));
  for (size_t at = hex.starts_with("\\x") ? 0 : std::string::npos; at != std::string::npos;
       at = hex.find("\\x", at)) {
    hex[at] = hex[at + 1] = '\\';
  }
  if (text.starts_with("\\x")) std::erase(hex, '\\');
  auto value = parse_value(hex, type);
  return value.ok() ? value : unexpected_cell(text, type, "write bytes as pairs of hex digits");
}

}  // namespace

std::string_view trim_spaces(std::string_view text) {
  constexpr std::string_view kNoBreakSpace = "\xc2\xa0";
  for (size_t before = 0; before != text.size();) {
    before = text.size();
    while (text.starts_with(' ') || text.starts_with('\t')) text.remove_prefix(1);
    while (text.ends_with(' ') || text.ends_with('\t') || text.ends_with('\r')) text.remove_suffix(1);
    if (text.starts_with(kNoBreakSpace)) text.remove_prefix(kNoBreakSpace.size());
    if (text.ends_with(kNoBreakSpace)) text.remove_suffix(kNoBreakSpace.size());
  }
  return text;
}

bool is_common_null_text(std::string_view text) {
  return is_one_of(text, {"na", "n/a", "#n/a", "null", "none", "nan", "nat", "\\n", "-"});
}

Error unexpected_cell(std::string_view text, const model::DataType& type, std::string_view advice) {
  const std::string hint =
      is_common_null_text(text) ? fmt::format("use --null '{}' if it means null", text) : std::string(advice);
  return make_error(ErrorCode::kCorruptRecord, "expected {}, found '{}'{}{}", type, excerpt(text),
                    hint.empty() ? "" : "; ", hint);
}

Result<format::Value> parse_cell(std::string_view text, const model::DataType& type, const CellRules& rules,
                                 bool& rounded) {
  using enum model::TypeRoot;
  if (type.root == kString || type.root == kChar) return format::Value(std::string(text));
  text = trim_spaces(text);
  if (type.root == kBytes || (type.root == kBinary && !text.empty())) return parse_bytes_cell(text, type);
  if (text.empty()) return format::Value();
  switch (type.root) {
    case kBoolean:
      if (is_one_of(text, {"true", "t", "1", "yes", "y"})) return format::Value(true);
      if (is_one_of(text, {"false", "f", "0", "no", "n"})) return format::Value(false);
      return unexpected_cell(text, type);
    case kDate:
    case kTime:
    case kTimestamp:
    case kTimestampLtz:
      return parse_time_cell(text, type, rules, rounded);
    case kArray:
    case kMap:
    case kRow:
      return value_from(STROM_TRY(parse_json(text, type)), type,
                        [&](std::string_view leaf, const model::DataType& of, bool is_string) {
                          return parse_cell(leaf, of, is_string ? rules : rules.for_typed(), rounded);
                        });
    default:
      return parse_number_cell(text, type, rules);
  }
}

}  // namespace strom::text
