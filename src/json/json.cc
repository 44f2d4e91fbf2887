#include "json/json.h"

namespace strom::json {

Result<nlohmann::json> parse_bounded_json(std::string_view text) {
  constexpr int kMaxDepth = 1000;  // copying, comparing and printing a value recurse
  int depth = 0;
  bool quoted = false;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '"') {
      quoted = !quoted;
    } else if (quoted) {
      if (c == '\\') ++i;
    } else if (c == ']' || c == '}') {
      --depth;
    } else if ((c == '[' || c == '{') && ++depth > kMaxDepth) {
      return make_error(ErrorCode::kCorruptRecord, "JSON is nested more than {} levels deep", kMaxDepth);
    }
  }
  nlohmann::json json = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (json.is_discarded()) return Error{ErrorCode::kCorruptRecord, "invalid JSON"};
  return json;
}

std::string json_text(const nlohmann::json& json, int indent) {
  return json.dump(indent, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace strom::json
