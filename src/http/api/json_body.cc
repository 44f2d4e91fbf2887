#include "http/api/json_body.h"

#include <algorithm>
#include <set>

#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/display_text.h"

namespace strom::http {

struct JsonBody::Document {
  std::unique_ptr<Value> root = std::make_unique<Value>();
  Status status;
};

JsonBody::JsonBody(std::string_view text, Names names)
    : document_(std::make_shared<Document>()), object_(document_->root.get()) {
  // The library copies values recursively, so deeper ones are never built.
  constexpr int kMaxDepth = 8;
  std::vector<std::set<std::string>> keys(kMaxDepth + 2);  // of the open object, by depth
  const auto check = [&](int depth, Value::parse_event_t event, Value& parsed) {
    if (depth > kMaxDepth) {
      fail(fmt::format("the body is nested more than {} levels deep", kMaxDepth));
      return false;
    }
    const auto level = static_cast<size_t>(depth);
    if (event == Value::parse_event_t::object_start) keys[level + 1].clear();
    if (event == Value::parse_event_t::key && !keys[level].insert(parsed.get<std::string>()).second)
      fail(fmt::format("duplicate field '{}'", excerpt(parsed.get<std::string>())));
    return true;
  };
  *document_->root = Value::parse(text.empty() ? "{}" : text, check, false);
  if (object_->is_object())
    check_names(names);
  else
    fail("the body is not a valid JSON object");
}

Status JsonBody::status() const { return document_->status; }

void JsonBody::fail(std::string message) const {
  if (document_->status.ok()) document_->status = Error{ErrorCode::kInvalidConfig, std::move(message)};
}

void JsonBody::reject(std::string_view name, std::string_view reason) const {
  fail(fmt::format("invalid field {}{}: {}", prefix_, name, reason));
}

void JsonBody::check_names(Names names) const {
  for (auto field = object_->begin(); field != object_->end(); ++field) {
    if (std::ranges::count(names, field.key()) > 0) continue;
    return fail(fmt::format("unknown field '{}{}'; valid fields: {}{}", prefix_, excerpt(field.key()),
                            fmt::join(names, ", "), names.size() == 0 ? "none" : ""));
  }
}

const JsonBody::Value* JsonBody::find(std::string_view name, bool (Value::*has_type)() const noexcept,
                                      std::string_view expected) const {
  const auto found = object_->find(std::string(name));
  if (found == object_->end() || found->is_null()) return nullptr;
  if (((*found).*has_type)()) return &*found;
  reject(name, fmt::format("expected {}, found a JSON {}", expected, found->type_name()));
  return nullptr;
}

std::optional<std::string> JsonBody::text(std::string_view name) const {
  const Value* value = find(name, &Value::is_string, "a string");
  return value == nullptr ? std::nullopt : std::optional(value->get<std::string>());
}

std::string JsonBody::required_text(std::string_view name) const {
  std::string value = text(name).value_or("");
  if (value.empty()) fail(fmt::format("the field {}{} is required", prefix_, name));
  return value;
}

std::optional<bool> JsonBody::flag(std::string_view name) const {
  const Value* value = find(name, &Value::is_boolean, "true or false");
  return value == nullptr ? std::nullopt : std::optional(value->get<bool>());
}

std::optional<int32_t> JsonBody::positive(std::string_view name) const {
  const Value* value = find(name, &Value::is_number, "an integer");
  if (value == nullptr) return std::nullopt;
  const uint64_t number = value->is_number_unsigned() ? value->get<uint64_t>() : 0;
  if (number >= 1 && number <= INT32_MAX) return static_cast<int32_t>(number);
  reject(name, fmt::format("expected an integer from 1 to {}, found {}", INT32_MAX, value->dump()));
  return std::nullopt;
}

std::vector<std::string> JsonBody::texts(std::string_view name) const {
  std::vector<std::string> list;
  const Value* array = find(name, &Value::is_array, "an array of strings");
  if (array == nullptr) return list;
  for (const Value& element : *array) {
    if (element.is_string())
      list.push_back(element.get<std::string>());
    else
      reject(name, fmt::format("expected only strings, found a JSON {}", element.type_name()));
  }
  return list;
}

std::vector<std::pair<std::string, std::optional<std::string>>> JsonBody::entries(
    std::string_view name) const {
  std::vector<std::pair<std::string, std::optional<std::string>>> list;
  const Value* object = find(name, &Value::is_object, "an object");
  if (object == nullptr) return list;
  for (auto entry = object->begin(); entry != object->end(); ++entry) {
    if (entry.key().empty()) reject(name, "a key is empty");
    std::optional<std::string>& value = list.emplace_back(entry.key(), std::nullopt).second;
    if (entry->is_string()) {
      value = entry->get<std::string>();
    } else if (entry->is_boolean() || entry->is_number_integer()) {
      value = entry->dump();
    } else if (!entry->is_null()) {
      reject(name, fmt::format("expected a string for '{}', found a JSON {}", excerpt(entry.key()),
                               entry->type_name()));
    }
  }
  return list;
}

std::vector<JsonBody> JsonBody::objects(std::string_view name, Names names) const {
  std::vector<JsonBody> list;
  const Value* array = find(name, &Value::is_array, "an array of objects");
  if (array == nullptr) return list;
  for (const Value& element : *array) {
    if (!element.is_object()) {
      reject(name, fmt::format("expected only objects, found a JSON {}", element.type_name()));
      break;
    }
    list.push_back(JsonBody(document_, element, fmt::format("{}{}[{}].", prefix_, name, list.size())));
    list.back().check_names(names);
  }
  return list;
}

}  // namespace strom::http
