#include "model/aggregate_function.h"

#include <algorithm>
#include <array>

#include "base/strings.h"
#include "model/number_types.h"

namespace strom::model {
namespace {

constexpr ErrorCode kCode = ErrorCode::kInvalidConfig;
constexpr std::string_view kDelimiter = "delimiter";

bool is_any(TypeRoot /*root*/) { return true; }
bool is_ordered(TypeRoot root) {
  switch (root) {
    case TypeRoot::kChar:
    case TypeRoot::kString:
    case TypeRoot::kDate:
    case TypeRoot::kTime:
    case TypeRoot::kTimestamp:
    case TypeRoot::kTimestampLtz:
      return true;
    default:
      return is_number(root);
  }
}

struct Function {
  std::string_view name;
  AggregateKind kind;
  bool (*takes)(TypeRoot root);
  std::string_view types;  // for people
};

constexpr auto kFunctions = std::to_array<Function>({
    {"sum", AggregateKind::kSum, is_number, "a number"},
    {"product", AggregateKind::kProduct, is_number, "a number"},
    {"max", AggregateKind::kMax, is_ordered, "a number, a string, a date or a time"},
    {"min", AggregateKind::kMin, is_ordered, "a number, a string, a date or a time"},
    {"last_value", AggregateKind::kLastValue, is_any, ""},
    {"last_value_ignore_nulls", AggregateKind::kLastValueIgnoreNulls, is_any, ""},
    {"first_value", AggregateKind::kFirstValue, is_any, ""},
    {"first_value_ignore_nulls", AggregateKind::kFirstValueIgnoreNulls, is_any, ""},
    {"listagg", AggregateKind::kListagg, [](TypeRoot root) { return root == TypeRoot::kString; }, "STRING"},
    {"string_agg", AggregateKind::kListagg, [](TypeRoot root) { return root == TypeRoot::kString; },
     "STRING"},
    {"bool_and", AggregateKind::kBoolAnd, [](TypeRoot root) { return root == TypeRoot::kBoolean; },
     "BOOLEAN"},
    {"bool_or", AggregateKind::kBoolOr, [](TypeRoot root) { return root == TypeRoot::kBoolean; }, "BOOLEAN"},
    {"rbm32", AggregateKind::kRbm32, [](TypeRoot root) { return root == TypeRoot::kBytes; }, "BYTES"},
    {"rbm64", AggregateKind::kRbm64, [](TypeRoot root) { return root == TypeRoot::kBytes; }, "BYTES"},
});

// Upper case and hyphens are as good as the names above.
const Function* find(std::string_view name) {
  const auto same = [](char a, char b) { return a == (b == '-' ? '_' : ascii_lower(b)); };
  const auto* found = std::ranges::find_if(
      kFunctions, [&](const Function& function) { return std::ranges::equal(function.name, name, same); });
  return found == kFunctions.end() ? nullptr : found;
}

std::string known_functions() {
  std::string names;
  for (const Function& function : kFunctions) names.append(names.empty() ? "" : ", ").append(function.name);
  return names;
}

}  // namespace

Result<Aggregate> aggregate_of(const Column& column) {
  Aggregate aggregate;
  if (!column.agg_function) return aggregate;
  const Function* function = find(column.agg_function->type);
  if (function == nullptr) {
    return make_error(kCode, "column '{}' has unknown aggregation function '{}'; valid values: {}",
                      column.name, column.agg_function->type, known_functions());
  }
  if (!function->takes(column.type.root)) {
    return make_error(kCode, "column '{}' is of type {}, but the aggregation function '{}' takes {}",
                      column.name, column.type, function->name, function->types);
  }
  aggregate.kind = function->kind;
  for (const auto& [key, value] : column.agg_function->parameters) {
    if (aggregate.kind != AggregateKind::kListagg || key != kDelimiter) {
      return make_error(kCode, "the aggregation function '{}' of column '{}' has no parameter '{}'",
                        function->name, column.name, key);
    }
    if (value.empty()) {
      return make_error(kCode,
                        "the delimiter of the aggregation function '{}' of column '{}' must not be empty",
                        function->name, column.name);
    }
    aggregate.delimiter = value;
  }
  return aggregate;
}

}  // namespace strom::model
