#include "text/json_parameter.h"

#include <algorithm>

#include "base/display_text.h"
#include "base/parse_integer.h"
#include "text/cell_text.h"
#include "text/value_text.h"

namespace strom::text {

namespace {

// These values, none of which is null, must get one type.
using JsonSiblings = std::vector<const Json*>;

constexpr size_t kMaxParameterFields = 1000;

bool has_root(const model::DataType* type, std::initializer_list<model::TypeRoot> roots) {
  return type != nullptr && std::ranges::find(roots, type->root) != roots.end();
}

std::string scalar_text(const Json& json) {
  return json.is_string() ? json.get<std::string>() : json_source_text(json);
}

JsonSiblings children_of(const JsonSiblings& values) {
  JsonSiblings children;
  for (const Json* value : values) {
    if (!value->is_structured()) continue;
    for (const Json& child : *value) {
      if (!child.is_null()) children.push_back(&child);
    }
  }
  return children;
}

// Returns the narrowest DECIMAL that holds all values, if there is one.
std::optional<model::DataType> exact_decimal_type(const JsonSiblings& values) {
  size_t whole = 1;
  size_t scale = 0;
  for (const Json* value : values) {
    const auto digits = plain_digits(scalar_text(*value));
    if (!digits) return std::nullopt;
    const size_t point = std::min(digits->find('.'), digits->size());
    whole = std::max(whole, point - (digits->starts_with('-') ? 1 : 0));
    scale = std::max(scale, digits->size() - std::min(point + 1, digits->size()));
  }
  constexpr auto kMost = static_cast<size_t>(format::kMaxDecimalPrecision);
  // A zero before the point needs no digit.
  if (whole + scale > kMost && (whole > 1 || scale > kMost)) return std::nullopt;
  return model::DataType::decimal(static_cast<int>(std::min(whole + scale, kMost)), static_cast<int>(scale));
}

template <class Integer>
bool all_fit(const JsonSiblings& values) {
  return std::ranges::all_of(
      values, [](const Json* value) { return parse_integer<Integer>(scalar_text(*value)).has_value(); });
}

// Returns the type that holds all values exactly, if they are dates or times of the expected kind.
std::optional<model::DataType> exact_time_type(const JsonSiblings& values, const model::DataType* expected) {
  using enum model::TypeRoot;
  if (!has_root(expected, {kDate, kTime, kTimestamp, kTimestampLtz})) return std::nullopt;
  model::DataType type = expected->with_nullable(true);
  if (type.root != kDate) type.precision = type.root == kTime ? 3 : 6;
  for (const Json* value : values) {
    const std::string text = scalar_text(*value);
    const auto parsed = parse_value(text, type);
    if (!parsed.ok() || (type.root == kTime && text.size() > sizeof("00:00:00.000") - 1)) return std::nullopt;
    const auto* time = parsed->get_if<format::Timestamp>();
    if (time != nullptr && time->nanos_of_milli % 1000 != 0) type.precision = 9;
  }
  return type;
}

model::DataType scalar_parameter_type(const JsonSiblings& values, const model::DataType* expected) {
  using enum model::TypeRoot;
  using model::DataType;
  if (values.front()->is_boolean()) return DataType::boolean();
  if (has_root(expected, {kFloat, kDouble})) return expected->with_nullable(true);
  const bool quoted = std::ranges::any_of(values, [](const Json* value) { return value->is_string(); });
  if (quoted && has_root(expected, {kBytes, kBinary})) return DataType::bytes();
  const bool exact = has_root(expected, {kTinyInt, kSmallInt, kInteger, kBigInt, kDecimal});
  if (quoted && !exact) return exact_time_type(values, expected).value_or(DataType::string());
  if (!has_root(expected, {kDecimal})) {
    if (!has_root(expected, {kBigInt}) && all_fit<int32_t>(values)) return DataType::integer();
    if (all_fit<int64_t>(values)) return DataType::big_int();
  }
  const bool integers = std::ranges::all_of(values, [](const Json* value) {
    return scalar_text(*value).find_first_of(".eE") == std::string::npos;
  });
  if (const auto decimal = exact || integers ? exact_decimal_type(values) : std::nullopt) return *decimal;
  return quoted ? DataType::string() : DataType::float64();
}

model::DataType parameter_type(const JsonSiblings& values, const model::DataType* expected) {
  using enum model::TypeRoot;
  using model::DataType;
  if (values.empty()) return expected != nullptr ? expected->with_nullable(true) : DataType::string();
  const Json& first = *values.front();
  if (first.is_array()) {
    return DataType::array(
        parameter_type(children_of(values), has_root(expected, {kArray}) ? &expected->element() : nullptr));
  }
  if (!first.is_object()) return scalar_parameter_type(values, expected);
  if (has_root(expected, {kRow})) return expected->with_nullable(true);
  if (has_root(expected, {kMap}))
    return DataType::map(expected->key(), parameter_type(children_of(values), &expected->value()));
  if (first.empty() || first.size() > kMaxParameterFields)
    return DataType::map(DataType::string(), parameter_type(children_of(values), nullptr));
  std::vector<model::DataField> fields;
  for (const auto& member : first.items()) {
    JsonSiblings siblings;
    for (const Json* value : values) {
      const auto found = value->find(member.key());
      if (found != value->end() && !found->is_null()) siblings.push_back(&*found);
    }
    fields.push_back({member.key(), parameter_type(siblings, nullptr)});
  }
  return DataType::row(std::move(fields));
}

Result<format::Value> parse_parameter_leaf(std::string_view text, const model::DataType& type,
                                           bool is_string) {
  if (!is_string && type.root == model::TypeRoot::kString)
    return make_error(ErrorCode::kCorruptRecord, "expected a string, found {}", excerpt(text));
  if (type.root != model::TypeRoot::kDecimal) return parse_value(text, type);
  return parse_value(plain_digits(text).value_or(std::string(text)), type);
}

}  // namespace

Result<BoundValue> bind_json_parameter(const Json& json, const model::DataType* expected) {
  model::DataType type = parameter_type(json.is_null() ? JsonSiblings() : JsonSiblings{&json}, expected);
  auto value = value_from(json, type, parse_parameter_leaf);
  if (!value.ok()) return reword(value.error(), "{}", excerpt(value.error().message, 300));
  return BoundValue{*std::move(value), std::move(type)};
}

}  // namespace strom::text
