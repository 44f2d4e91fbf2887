#include "model/schema_annotations.h"

#include <algorithm>
#include <set>

#include "base/contains.h"
#include "base/display_text.h"
#include "base/strings.h"
#include "json/object.h"
#include "model/schema_registry.h"

namespace strom::model {

namespace {

Error invalid_annotation(std::string_view name, std::string_view expected) {
  return registry_error(RegistryCode::kInvalidSchema, "expected '{}' to be {}", excerpt(name), expected);
}

// Clients differ in whether they send what is not set.
void remove_unset(json::Sorted& object) {
  std::erase_if(object.get_ref<json::Sorted::object_t&>(),
                [](const auto& entry) { return entry.second.empty() || entry.second == false; });
}

Status sort_names(json::Sorted& names, std::string_view what) {
  if (names.is_null()) return {};
  if (!names.is_array() || !std::ranges::all_of(names, &json::Sorted::is_string))
    return invalid_annotation(what, "an array of strings");
  names = names.get<std::set<std::string>>();
  return {};
}

}  // namespace

std::string annotation_text(json::Sorted object) {
  if (object.is_object()) remove_unset(object);
  return object.empty() ? "" : json::print(object);
}

Result<std::string> canonical_metadata(const json::Sorted& metadata) {
  if (!metadata.is_object()) return invalid_annotation("metadata", "an object");
  json::Sorted result = metadata;
  for (const char* name : {"tags", "properties"}) {
    if (!result[name].is_null() && !result[name].is_object()) return invalid_annotation(name, "an object");
  }
  for (json::Sorted& tags : result["tags"]) STROM_TRY(sort_names(tags, "tags"));
  for (json::Sorted& value : result["properties"]) {
    if (value.is_structured()) return invalid_annotation("properties", "an object of strings");
    value = json::unquoted(value);
  }
  STROM_TRY(sort_names(result["sensitive"], "sensitive"));
  return annotation_text(std::move(result));
}

Result<std::string> canonical_rule_set(const json::Sorted& rule_set) {
  if (!rule_set.is_object()) return invalid_annotation("ruleSet", "an object");
  json::Sorted result = rule_set;
  for (const char* phase : kRulePhases) {
    if (!result[phase].is_null() && !result[phase].is_array()) return invalid_annotation(phase, "an array");
    for (json::Sorted& rule : result[phase]) {
      if (json::text_member(rule, "name").empty()) return invalid_annotation(phase, "rules with a 'name'");
      STROM_TRY(sort_names(rule["tags"], "tags"));
      remove_unset(rule);
    }
  }
  return annotation_text(std::move(result));
}

bool is_unset(const json::Sorted& value) {
  return value == false || std::ranges::all_of(value, &json::Sorted::empty);
}

Error unsupported_member(std::string_view name) {
  return registry_error(RegistryCode::kNotPermitted, "'{}' is not supported", excerpt(name));
}

Result<json::Sorted> canonical_setting(const std::string& name, const json::Sorted& value) {
  const auto is_one_of = [&](std::initializer_list<std::string_view> names) {
    return strom::contains(names, name);
  };
  const auto invalid = [&](std::string_view expected) {
    return registry_error(RegistryCode::kBadRequest, "expected '{}' to be {}", name, expected);
  };
  if (value.is_null()) return json::Sorted();
  if (is_one_of({"normalize", "validateFields", "validateNewSchemas", "validateRules"})) {
    if (!value.is_boolean()) return invalid("true or false");
    return json::Sorted(value);
  }
  if (is_one_of({"defaultMetadata", "overrideMetadata", "defaultRuleSet", "overrideRuleSet"})) {
    const std::string text =
        STROM_TRY(name.ends_with("Metadata") ? canonical_metadata(value) : canonical_rule_set(value));
    return json::parse_or_null(text);
  }
  if (!is_one_of({"alias", "aliasForDeks", "compatibilityGroup", "compatibilityPolicy"})) {
    if (!is_unset(value)) return unsupported_member(name);
    return json::Sorted();
  }
  if (!value.is_string()) return invalid("a string");
  const auto text = value.get<std::string>();
  if (text.empty()) return json::Sorted();
  if (name != "compatibilityPolicy") return json::Sorted(text);
  if (to_upper(text) == "STRICT" || to_upper(text) == "LENIENT") return json::Sorted(to_upper(text));
  return registry_error(RegistryCode::kInvalidCompatibility,
                        "compatibilityPolicy '{}' is not supported; valid values: STRICT, LENIENT",
                        excerpt(text));
}

std::string undecodable_problem(std::string_view reason) {
  return fmt::format("Strom serves this schema, but its pipelines cannot decode records with it: {}", reason);
}

}  // namespace strom::model
