#include "http/api/json_body.h"

#include "base/display_text.h"

namespace strom::http {

JsonBody::JsonBody(std::string_view text, Names names) : BasicObject(root_, first_error_) {
  constexpr ErrorCode kInvalid = ErrorCode::kInvalidConfig;
  constexpr json::ParseOptions kOptions{.max_depth = 8, .unique_names = true};
  const auto error = json::parse_into(root_, text.empty() ? "{}" : text, kOptions);
  if (root_.is_object()) {
    check_names(names);
  } else if (error && error->kind == json::ParseError::Kind::kTooDeep) {
    first_error_ = make_error(kInvalid, "the body is nested more than {} levels deep", kOptions.max_depth);
  } else if (error && error->kind == json::ParseError::Kind::kRepeatedName) {
    first_error_ = make_error(kInvalid, "duplicate field '{}'", excerpt(error->detail));
  } else {
    first_error_ = make_error(kInvalid, "the body is not a valid JSON object");
  }
}

Status JsonBody::status() const {
  return first_error_.ok() ? Status() : Error{ErrorCode::kInvalidConfig, first_error_.error().message};
}

std::vector<std::pair<std::string, std::optional<std::string>>> JsonBody::settings(Name name) const {
  std::vector<std::pair<std::string, std::optional<std::string>>> list;
  for (const auto& [key, value] : entries(name)) {
    if (key.empty()) reject(name, "a key is empty");
    if (value.is_structured() || value.is_number_float())
      reject(name,
             fmt::format("expected a string for '{}', found a JSON {}", excerpt(key), value.type_name()));
    list.emplace_back(key, value.is_null() ? std::nullopt : std::optional(json::unquoted(value)));
  }
  return list;
}

std::vector<json::OrderedObject> JsonBody::objects(Name name, Names names) const {
  std::vector<json::OrderedObject> list = BasicObject::objects(name);
  for (const json::OrderedObject& element : list) element.check_names(names);
  return list;
}

}  // namespace strom::http
