#include "columnar/constraint.h"

#include <algorithm>

namespace strom::columnar {

using format::Operator;
using format::Predicate;
using format::Value;

namespace {

bool is_below(const Value& a, const Value& b) { return !b.is_null() && format::sql_order(a, b) < 0; }

Constraint constraint_of(const format::Comparison& test) {
  std::vector<Value> literals = test.literals;
  std::erase_if(literals, [](const Value& value) { return value.is_null(); });
  if (literals.empty()) return {};
  const auto [min, max] = std::ranges::minmax(literals, is_below);
  switch (test.op) {
    case Operator::kEqual:
    case Operator::kIn:
      return {std::move(literals), min, max};
    case Operator::kLess:
    case Operator::kLessOrEqual:
      return {.max = max};
    case Operator::kGreater:
    case Operator::kGreaterOrEqual:
      return {.min = min};
    default:
      return {};
  }
}

void intersect_constraints(Constraint& into, Constraint other) {
  if (other.values && (!into.values || other.values->size() < into.values->size())) {
    into.values = std::move(other.values);
  }
  if (into.min.is_null() || is_below(into.min, other.min)) into.min = std::move(other.min);
  if (into.max.is_null() || is_below(other.max, into.max)) into.max = std::move(other.max);
}

void unite_constraints(Constraint& into, Constraint other) {
  if (into.values && other.values) {
    std::ranges::move(*other.values, std::back_inserter(*into.values));
  } else {
    into.values.reset();
  }
  if (other.min.is_null() || is_below(other.min, into.min)) into.min = std::move(other.min);
  if (other.max.is_null() || is_below(into.max, other.max)) into.max = std::move(other.max);
}

}  // namespace

Constraint constraint_on(const Predicate& filter, size_t column) {
  if (const auto* test = std::get_if<format::Comparison>(&filter.node)) {
    return test->column == column ? constraint_of(*test) : Constraint();
  }
  if (const auto* all = std::get_if<format::AllOf>(&filter.node)) {
    Constraint result;
    for (const Predicate& part : all->parts) intersect_constraints(result, constraint_on(part, column));
    return result;
  }
  const std::vector<Predicate>& parts = std::get<format::AnyOf>(filter.node).parts;
  if (parts.empty()) return {};
  Constraint result = constraint_on(parts.front(), column);
  for (size_t i = 1; i < parts.size(); ++i) unite_constraints(result, constraint_on(parts[i], column));
  return result;
}

std::vector<ColumnRange> column_ranges(const model::TableInfo& table, const Predicate& filter) {
  std::vector<ColumnRange> ranges;
  const std::vector<model::Column>& columns = table.schema.columns();
  for (size_t i = 0; i < columns.size(); ++i) {
    const model::TypeRoot root = columns[i].type.root;
    if (root == model::TypeRoot::kFloat || root == model::TypeRoot::kDouble) continue;
    Constraint constraint = constraint_on(filter, i);
    if (constraint.min.is_null() && constraint.max.is_null()) continue;
    ranges.push_back({columns[i].name, std::move(constraint.min), std::move(constraint.max)});
  }
  return ranges;
}

}  // namespace strom::columnar
