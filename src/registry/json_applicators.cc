#include "registry/json_applicators.h"

#include <algorithm>
#include <regex>

namespace strom::registry {

const Json& tuple_of(const Json& schema) {
  return member(schema, member(schema, "items").is_array() ? "items" : "prefixItems");
}

const Json& further_items(const Json& schema) {
  return member(schema, member(schema, "items").is_array() ? "additionalItems" : "items");
}

std::vector<Branch> branches_of(const Json& schema) {
  std::vector<Branch> branches;
  for (const std::string_view key : {"anyOf", "oneOf"}) {
    for (const Json& alternative : member(schema, key)) branches.push_back({key, "", &alternative});
  }
  for (const std::string_view key : {"if", "then", "else"}) {
    if (schema.contains("if") && schema.contains(key)) branches.push_back({key, "", &member(schema, key)});
  }
  for (const std::string_view key : {"dependentSchemas", "dependencies"}) {
    if (!schema.contains(key)) continue;
    for (const auto& [name, dependent] : member(schema, key).get_ref<const Json::object_t&>()) {
      if (!dependent.is_array()) branches.push_back({key, name, &dependent});
    }
  }
  return branches;
}

std::optional<bool> matches_pattern(const std::string& pattern, std::string_view text) {
  constexpr size_t kMaxPatternBytes = 1000;
  constexpr size_t kMaxTextBytes = 4096;
  const auto is_ascii = [](std::string_view bytes) {
    return std::ranges::all_of(bytes, [](unsigned char c) { return c < 0x80; });
  };
  if (pattern.size() > kMaxPatternBytes || text.size() > kMaxTextBytes || !is_ascii(pattern) ||
      !is_ascii(text))
    return std::nullopt;
  // Java gives these escapes a meaning, and the library would take them for letters.
  for (size_t at = pattern.find('\\'); at < pattern.size() - 1; at = pattern.find('\\', at + 2)) {
    if (std::string_view("pPAZzQEhHR").contains(pattern[at + 1])) return std::nullopt;
  }
  try {
    const std::regex expression(pattern, std::regex::ECMAScript | std::regex_constants::__polynomial);
    return std::regex_search(text.begin(), text.end(), expression);
  } catch (const std::regex_error&) {
    return std::nullopt;
  }
}

}  // namespace strom::registry
