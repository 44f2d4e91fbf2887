#include "http/api/parameters.h"

#include <fmt/ranges.h>

#include "base/contains.h"
#include "base/display_text.h"
#include "base/options_value.h"
#include "text/json_value.h"

namespace strom::http {

namespace {

bool is_listed(std::string_view list, std::string_view name) {
  while (!list.empty()) {
    const std::string_view word = list.substr(0, list.find(' '));
    if (word == name) return true;
    list.remove_prefix(std::min(word.size() + 1, list.size()));
  }
  return false;
}

Error unknown_name(std::string_view kind, std::string_view name, std::string_view valid) {
  if (valid.empty())
    return make_error(ErrorCode::kInvalidConfig, "unknown {} '{}'; this route has none", kind, excerpt(name));
  return make_error(ErrorCode::kInvalidConfig, "unknown {0} '{1}'; valid {0}s: {2}", kind, excerpt(name),
                    fmt::join(split(valid, ' '), ", "));
}

}  // namespace

Status check_parameters(const Request& request, std::string_view valid) {
  std::vector<std::string_view> seen;
  for (const auto& parameter : request.query) {
    const std::string_view name = parameter.first;
    if (!is_listed(valid, name)) return unknown_name("parameter", name, valid);
    if (name == "key") continue;
    if (contains(seen, name)) return make_error(ErrorCode::kInvalidConfig, "duplicate parameter '{}'", name);
    seen.push_back(name);
  }
  return {};
}

Result<bool> quotes_bigints(const Request& request) {
  const std::string_view given = request.parameter("bigint").value_or("number");
  if (given == "number" || given == "string") return given == "string";
  return make_error(ErrorCode::kInvalidConfig, "invalid parameter bigint='{}'; valid values: number, string",
                    excerpt(given));
}

Result<Json> parse_body(const Request& request, std::string_view valid) {
  if (!is_utf8(request.body)) return make_error(ErrorCode::kInvalidConfig, "the request body is not UTF-8");
  Result<Json> body = text::parse_json_record(request.body);
  if (!body.ok())
    return make_error(ErrorCode::kInvalidConfig, "invalid request body: {}", body.error().message);
  for (const auto& member : body->items()) {
    if (!is_listed(valid, member.key())) return unknown_name("field", member.key(), valid);
  }
  return body;
}

}  // namespace strom::http
