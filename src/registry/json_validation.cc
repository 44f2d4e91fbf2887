// JsonSchema::validate(), for the records that Strom itself produces.
#include <cmath>
#include <set>

#include "base/contains.h"
#include "base/display_text.h"
#include "base/strings.h"
#include "registry/json_applicators.h"
#include "registry/json_keywords.h"
#include "registry/json_schema.h"

namespace strom::registry {

namespace {

Conflict violates(const Json& schema, std::string_view keyword) {
  return fmt::format("the value violates '{}': {}", keyword, excerpt(json::print(member(schema, keyword))));
}

Conflict check_count(const Json& schema, const std::string& unit, size_t count) {
  const Json& min = member(schema, "min" + unit);
  const Json& max = member(schema, "max" + unit);
  if (min.is_number() && static_cast<double>(count) < min.get<double>())
    return violates(schema, "min" + unit);
  if (max.is_number() && static_cast<double>(count) > max.get<double>())
    return violates(schema, "max" + unit);
  return std::nullopt;
}

Conflict check_number(const Json& schema, const Json& value) {
  const auto number = value.get<long double>();
  for (const bool lower : {true, false}) {
    const auto [limit, exclusive] = numeric_bound(schema, lower);
    const long double own = lower ? number : -number;
    if (own < limit || (exclusive && own == limit))
      return fmt::format("{} is {}", json::print(value), lower ? "below the minimum" : "above the maximum");
  }
  if (!schema.contains("multipleOf")) return std::nullopt;
  const long double ratio = number / member(schema, "multipleOf").get<long double>();
  return std::abs(ratio - std::round(ratio)) <= std::abs(ratio) * 1e-15 ? Conflict()
                                                                        : violates(schema, "multipleOf");
}

Conflict check_scalar_keywords(const Json& schema, const Json& value) {
  if (schema.contains("const") && member(schema, "const") != value) return violates(schema, "const");
  if (schema.contains("enum") && !contains(member(schema, "enum"), value)) return violates(schema, "enum");
  if (!admits_type(schema, json_type_of(value)))
    return schema.is_boolean() ? "no value is allowed here" : violates(schema, "type");
  if (value.is_number()) return check_number(schema, value);
  if (!value.is_string()) return std::nullopt;
  const auto text = value.get<std::string_view>();
  if (schema.contains("pattern") && !matches_pattern(text_member(schema, "pattern"), text).value_or(true))
    return violates(schema, "pattern");
  return check_count(schema, "Length", count_characters(text));
}

class JsonValidator {
 public:
  explicit JsonValidator(const JsonSchema& schema) : schema_(schema) {}

  Conflict run(const Json& value) {
    const Conflict conflict = check(schema_.root(), value);
    return steps_ > kMaxComparisonSteps ? "the schema and the value are too complex to check" : conflict;
  }

 private:
  // The properties or items to which a subschema was applied.
  using Evaluated = std::set<const Json*>;

  Conflict check(const Json& schema, const Json& value, Evaluated* evaluated = nullptr) {
    constexpr int kMaxDepth = 400;
    if (depth_ >= kMaxDepth) steps_ = kMaxComparisonSteps;
    if (++steps_ > kMaxComparisonSteps) return kTooComplex;
    if (schema.is_null()) return std::nullopt;
    Evaluated own;
    ++depth_;
    Conflict conflict = check_scalar_keywords(schema, value);
    if (!conflict) conflict = check_parts(schema, value, own);
    if (!conflict && value.is_object()) conflict = check_object(schema, value, own);
    if (!conflict && value.is_array()) conflict = check_array(schema, value, own);
    --depth_;
    if (!conflict && evaluated != nullptr) evaluated->merge(own);
    return conflict;
  }

  Conflict check_parts(const Json& schema, const Json& value, Evaluated& evaluated) {
    if (const Json* target = schema_.target(schema)) {
      if (Conflict conflict = check(*target, value, &evaluated)) return conflict;
    }
    for (const Json& part : member(schema, "allOf")) {
      if (Conflict conflict = check(part, value, &evaluated)) return conflict;
    }
    for (const std::string_view key : {"anyOf", "oneOf"}) {
      const auto fitting = std::ranges::count_if(
          member(schema, key), [&](const Json& branch) { return !check(branch, value, &evaluated); });
      if (schema.contains(key) && (fitting == 0 || (fitting > 1 && key == "oneOf")))
        return fmt::format("the value fits {} alternatives of '{}'", fitting, key);
    }
    if (schema.contains("not") && !check(member(schema, "not"), value)) return violates(schema, "not");
    if (!schema.contains("if")) return std::nullopt;
    return check(member(schema, check(member(schema, "if"), value, &evaluated) ? "else" : "then"), value,
                 &evaluated);
  }

  Conflict check_required(const Json& schema, const Json& value, Evaluated& evaluated) {
    std::vector<const Json*> lists{&member(schema, "required")};
    for (const std::string_view key : {"dependencies", "dependentRequired", "dependentSchemas"}) {
      for (const auto& entry : member(schema, key).items()) {
        if (!value.contains(entry.key())) continue;
        if (entry.value().is_array()) {
          lists.push_back(&entry.value());
        } else if (key != "dependentRequired") {
          if (Conflict conflict = check(entry.value(), value, &evaluated)) return conflict;
        }
      }
    }
    for (const Json* names : lists) {
      for (const Json& name : *names) {
        if (!value.contains(json::unquoted(name)))
          return fmt::format("the required property {} is missing", excerpt(json::unquoted(name)));
      }
    }
    return std::nullopt;
  }

  Conflict check_object(const Json& schema, const Json& value, Evaluated& evaluated) {
    if (Conflict conflict = check_required(schema, value, evaluated)) return conflict;
    for (const auto& [name, child] : value.get_ref<const Json::object_t&>()) {
      std::vector<const Json*> applying{&member(member(schema, "properties"), name)};
      bool covered = !applying[0]->is_null();
      for (const auto& entry : member(schema, "patternProperties").items()) {
        const std::optional<bool> match = matches_pattern(entry.key(), name);
        covered |= match.value_or(true);
        if (match.value_or(false)) applying.push_back(&entry.value());
      }
      if (!covered) {
        const bool additional = schema.contains("additionalProperties") || evaluated.contains(&child);
        applying.push_back(&member(schema, additional ? "additionalProperties" : "unevaluatedProperties"));
      }
      if (covered || !applying.back()->is_null()) evaluated.insert(&child);
      Conflict conflict = check(member(schema, "propertyNames"), Json(name));
      for (const Json* one : applying) conflict = conflict ? conflict : check(*one, child);
      if (conflict) return fmt::format("property {}: {}", excerpt(name), *conflict);
    }
    return check_count(schema, "Properties", value.size());
  }

  Conflict check_array(const Json& schema, const Json& value, Evaluated& evaluated) {
    size_t found = 0;
    for (size_t i = 0; i < value.size(); ++i) {
      if (schema.contains("contains") && !check(member(schema, "contains"), value[i])) {
        ++found;
        evaluated.insert(&value[i]);
      }
      const Json* applying = i < tuple_of(schema).size() ? &tuple_of(schema)[i] : &further_items(schema);
      if (applying->is_null() && !evaluated.contains(&value[i]))
        applying = &member(schema, "unevaluatedItems");
      if (!applying->is_null()) evaluated.insert(&value[i]);
      if (Conflict conflict = check(*applying, value[i])) return fmt::format("item {}: {}", i, *conflict);
    }
    if (schema.contains("contains")) {
      if (found == 0 && !schema.contains("minContains")) return violates(schema, "contains");
      if (Conflict conflict = check_count(schema, "Contains", found)) return conflict;
    }
    if (member(schema, "uniqueItems") == true &&
        std::set<Json>(value.begin(), value.end()).size() < value.size())
      return violates(schema, "uniqueItems");
    return check_count(schema, "Items", value.size());
  }

  const JsonSchema& schema_;
  size_t steps_ = 0;
  int depth_ = 0;
};

}  // namespace

Status JsonSchema::validate(const Json& value) const {
  const Conflict conflict = JsonValidator(*this).run(value);
  return conflict ? Status(invalid_schema("{}", excerpt(*conflict, 400))) : Status();
}

}  // namespace strom::registry
