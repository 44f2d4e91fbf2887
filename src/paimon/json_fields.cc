#include "paimon/json_fields.h"

#include <limits>

#include "json/json.h"

namespace strom::paimon {

const Json& JsonFields::operator[](const char* name) const {
  static const Json kAbsent;
  const auto found = object_.find(name);
  return found == object_.end() ? kAbsent : *found;
}

void JsonFields::fail(const char* name, std::string_view expected) const {
  if (status_.ok())
    status_ =
        make_error(ErrorCode::kCorruptRecord, "field {} is missing or invalid; expected {}", name, expected);
}

int64_t JsonFields::integer(const char* name, int64_t min, int64_t max) const {
  const Json& value = (*this)[name];
  if (value.is_number_integer() && value.get<int64_t>() >= min && value.get<int64_t>() <= max)
    return value.get<int64_t>();
  fail(name, fmt::format("an integer from {} to {}", min, max));
  return 0;
}

int32_t JsonFields::int32(const char* name, int32_t min) const {
  return static_cast<int32_t>(integer(name, min, std::numeric_limits<int32_t>::max() - 1));
}

std::optional<int64_t> JsonFields::optional_integer(const char* name) const {
  return has(name) ? std::optional(integer(name)) : std::nullopt;
}

std::string JsonFields::text(const char* name) const {
  if ((*this)[name].is_string()) return (*this)[name].get<std::string>();
  fail(name, "a string");
  return {};
}

std::string JsonFields::file_name(const char* name) const {
  std::string value = text(name);
  if (!is_file_name(value)) fail(name, "a file name without a directory");
  return value;
}

Buffer JsonFields::bytes(const char* name) const {
  if ((*this)[name].is_binary()) return static_cast<const Buffer&>((*this)[name].get_binary());
  fail(name, "bytes");
  return {};
}

const Json& JsonFields::array(const char* name) const {
  static const Json kEmpty = Json::array();
  if ((*this)[name].is_array()) return (*this)[name];
  if (has(name)) fail(name, "an array");
  return kEmpty;
}

std::vector<std::string> JsonFields::texts(const char* name) const {
  std::vector<std::string> values;
  for (const Json& item : array(name)) {
    if (!item.is_string()) fail(name, "an array of strings");
    if (item.is_string()) values.push_back(item.get<std::string>());
  }
  return values;
}

std::map<std::string, std::string> JsonFields::text_map(const char* name) const {
  std::map<std::string, std::string> values;
  const Json& members = (*this)[name];
  if (!members.is_object()) {
    if (has(name)) fail(name, "an object");
    return values;
  }
  for (auto member = members.begin(); member != members.end(); ++member)
    values[member.key()] = member->is_string() ? member->get<std::string>() : json::print(*member);
  return values;
}

bool is_file_name(std::string_view name) {
  return !name.empty() && name != "." && name != ".." &&
         name.find_first_of(std::string_view("/\0", 2)) == std::string_view::npos;
}

Buffer json_bytes(const Json& json) {
  const std::string text = json::print(json, {.indent = 2});
  return {text.begin(), text.end()};
}

}  // namespace strom::paimon
