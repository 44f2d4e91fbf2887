#include "registry/json_keywords.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <span>

#include "base/contains.h"
#include "base/display_text.h"

namespace strom::registry {

namespace {

// Returns nothing if the schema does not enumerate its values.
std::optional<std::span<const Json>> listed_values(const Json& schema) {
  if (schema.contains("const")) return std::span(&member(schema, "const"), 1);
  if (schema.contains("enum")) return member(schema, "enum").get_ref<const Json::array_t&>();
  return std::nullopt;
}

std::string stricter(std::string_view keyword) {
  return fmt::format("the reader's '{}' is stricter", keyword);
}

Conflict compare_values(Reading<Json> schemas, std::string_view type) {
  const auto read = listed_values(schemas.reader);
  const auto written = listed_values(schemas.writer);
  if (!read || type == "null") return std::nullopt;
  if (!written) return stricter("enum");
  for (const Json& value : *written) {
    if (json_type_of(value) == type && !contains(*read, value))
      return fmt::format("the reader does not allow the value {}", excerpt(json::print(value)));
  }
  return std::nullopt;
}

Conflict compare_numbers(Reading<Json> schemas) {
  for (const bool lower : {true, false}) {
    if (numeric_bound(schemas.reader, lower) > numeric_bound(schemas.writer, lower))
      return stricter(lower ? "minimum" : "maximum");
  }
  const Json& read = member(schemas.reader, "multipleOf");
  const Json& written = member(schemas.writer, "multipleOf");
  if (read.is_null()) return std::nullopt;
  if (written.is_null()) return stricter("multipleOf");
  const double ratio = written.get<double>() / read.get<double>();  // Decimal fractions are inexact.
  return std::abs(ratio - std::round(ratio)) < ratio * 1e-15 ? Conflict() : stricter("multipleOf");
}

// `unit` is "Length", "Items", "Contains" or "Properties". The reader may have the keywords `fixed` only with
// the writer's values.
Conflict compare_sizes(Reading<Json> schemas, const std::string& unit,
                       std::initializer_list<std::string_view> fixed) {
  const auto limit = [](const Json& schema, const std::string& key, double absent) {
    return member(schema, key).is_number() ? member(schema, key).get<double>() : absent;
  };
  const std::string min = "min" + unit;
  const std::string max = "max" + unit;
  const double lowest = unit == "Contains" && schemas.reader.contains("contains") ? 1 : 0;
  if (limit(schemas.reader, min, lowest) > limit(schemas.writer, min, lowest)) return stricter(min);
  if (limit(schemas.reader, max, HUGE_VAL) < limit(schemas.writer, max, HUGE_VAL)) return stricter(max);
  for (const std::string_view key : fixed) {
    const Json& read = member(schemas.reader, key);
    if (!read.is_null() && read != false && read != member(schemas.writer, key))
      return fmt::format("the reader's '{}' differs from the writer's", key);
  }
  return std::nullopt;
}

}  // namespace

std::string_view json_type_of(const Json& value) {
  return value.is_number() && std::trunc(value.get<double>()) == value.get<double>() ? "integer"
                                                                                     : value.type_name();
}

std::pair<long double, bool> numeric_bound(const Json& schema, bool lower) {
  const Json& inclusive = member(schema, lower ? "minimum" : "maximum");
  const Json& exclusive = member(schema, lower ? "exclusiveMinimum" : "exclusiveMaximum");
  const long double sign = lower ? 1 : -1;
  std::pair bound(-std::numeric_limits<long double>::infinity(), false);
  if (inclusive.is_number()) bound = {sign * inclusive.get<long double>(), exclusive == true};
  if (exclusive.is_number()) bound = std::max(bound, {sign * exclusive.get<long double>(), true});
  return bound;
}

bool admits_type(const Json& schema, std::string_view type) {
  if (schema.is_boolean()) return schema.get<bool>();
  const auto names_type = [type](const Json& name) {
    return name.get<std::string_view>() == type || (type == "integer" && name == "number");
  };
  if (schema.contains("type") && std::ranges::none_of(member(schema, "type"), names_type)) return false;
  const auto values = listed_values(schema);
  return !values || std::ranges::find(*values, type, json_type_of) != values->end();
}

Conflict find_keyword_conflict(Reading<Json> schemas, std::string_view type) {
  if (schemas.reader == false) return "the reader does not allow it";
  if (!admits_type(schemas.reader, type)) return fmt::format("the reader does not allow the type {}", type);
  if (Conflict conflict = compare_values(schemas, type)) return conflict;
  for (const std::string_view key : {"$dynamicRef", "$recursiveRef"}) {
    if (schemas.reader.contains(key) && member(schemas.reader, key) != member(schemas.writer, key))
      return stricter(key);
  }
  if (type == "integer" || type == "number") return compare_numbers(schemas);
  if (type == "string") return compare_sizes(schemas, "Length", {"pattern"});
  if (type == "array") {
    const Conflict conflict = compare_sizes(schemas, "Items", {"uniqueItems"});
    return conflict ? conflict : compare_sizes(schemas, "Contains", {});
  }
  if (type != "object") return std::nullopt;
  for (const Json& name : member(schemas.reader, "required")) {
    const auto key = name.get<std::string_view>();
    if (!contains(member(schemas.writer, "required"), name) &&
        !member(member(schemas.reader, "properties"), key).contains("default"))
      return fmt::format("property {} is required only by the reader, and has no default", excerpt(key));
  }
  return compare_sizes(schemas, "Properties", {});
}

}  // namespace strom::registry
