#include "columnar/row_condition.h"

#include <algorithm>
#include <cmath>

#include <arrow/array.h>
#include <arrow/record_batch.h>

namespace strom::columnar {

using format::Comparison;
using format::Operator;
using format::Predicate;
using format::Value;

namespace {

bool is_nan_value(const Value& value) {
  if (const auto* single = value.get_if<float>()) return std::isnan(*single);
  return value.is<double>() && std::isnan(value.get<double>());
}

// Of two values of one type that are not null.
std::partial_ordering total_order(const Value& a, const Value& b) {
  const bool first_is_nan = is_nan_value(a);
  const bool second_is_nan = is_nan_value(b);
  if (first_is_nan || second_is_nan) return first_is_nan <=> second_is_nan;
  return format::sql_order(a, b);
}

bool precedes(const Value& a, const Value& b) { return total_order(a, b) < 0; }

bool passes(const Comparison& test, const Value& value) {
  if (test.op == Operator::kIsNull || value.is_null()) return test.op == Operator::kIsNull && value.is_null();
  switch (test.op) {
    case Operator::kIsNotNull:
      return true;
    case Operator::kEqual:
    case Operator::kIn:
      return std::ranges::binary_search(test.literals, value, precedes);
    case Operator::kNotEqual:
    case Operator::kNotIn:
      return !std::ranges::binary_search(test.literals, value, precedes);
    case Operator::kStartsWith:
      return value.get<std::string>().starts_with(test.literals[0].get<std::string>());
    case Operator::kContains:
      return value.get<std::string>().contains(test.literals[0].get<std::string>());
    case Operator::kEndsWith:
      return value.get<std::string>().ends_with(test.literals[0].get<std::string>());
    case Operator::kLess:
      return precedes(value, test.literals[0]);
    case Operator::kLessOrEqual:
      return !precedes(test.literals[0], value);
    case Operator::kGreater:
      return precedes(test.literals[0], value);
    default:
      return !precedes(value, test.literals[0]);
  }
}

// Of a predicate that is not a comparison.
template <class P>
auto& parts_of(P& predicate) {
  auto* all = std::get_if<format::AllOf>(&predicate.node);
  return all != nullptr ? all->parts : std::get<format::AnyOf>(predicate.node).parts;
}

}  // namespace

RowCondition::RowCondition(Predicate predicate, const model::Schema& schema)
    : predicate_(std::move(predicate)) {
  prepare(predicate_, schema);
  std::vector<model::Column> compared;
  for (auto& [position, column] : columns_) {
    column.type = column.type.with_nullable(true);
    compared.push_back(column);
  }
  compared_ = row_schema(compared);
}

// A predicate has no NOT, so a comparison that is unknown can count as false.
void RowCondition::prepare(Predicate& predicate, const model::Schema& schema) {
  auto* test = std::get_if<Comparison>(&predicate.node);
  if (test == nullptr) {
    for (Predicate& part : parts_of(predicate)) prepare(part, schema);
    return;
  }
  STROM_CHECK(test->column.has_value(), "a condition compares a column that its schema lacks");
  const size_t position = test->column.value_or(0);
  columns_.try_emplace(position, schema.columns().at(position));
  const size_t nulls = std::erase_if(test->literals, [](const Value& value) { return value.is_null(); });
  std::ranges::sort(test->literals, precedes);
  if (nulls > 0 && test->op != Operator::kIn) predicate = Predicate::any_of({});
}

std::vector<std::string> RowCondition::columns() const { return compared_->field_names(); }

std::vector<bool> RowCondition::evaluate(const Predicate& predicate, const arrow::RecordBatch& rows) const {
  const bool is_conjunction = std::holds_alternative<format::AllOf>(predicate.node);
  std::vector<bool> result(static_cast<size_t>(rows.num_rows()), is_conjunction);
  if (const auto* test = std::get_if<Comparison>(&predicate.node)) {
    const auto column = rows.GetColumnByName(columns_.at(test->column.value_or(0)).name);
    for (size_t row = 0; row < result.size(); ++row)
      result[row] = passes(*test, value_at(*column, static_cast<int64_t>(row)));
    return result;
  }
  for (const Predicate& part : parts_of(predicate)) {
    const std::vector<bool> own = evaluate(part, rows);
    for (size_t row = 0; row < result.size(); ++row) {
      if (own[row] != is_conjunction) result[row] = own[row];
    }
  }
  return result;
}

Result<std::vector<bool>> RowCondition::matches(const Batch& rows) const {
  const Batch compared = STROM_TRY(conform(rows, compared_));
  return evaluate(predicate_, *compared);
}

std::optional<bool> RowCondition::decide(const std::map<std::string, Value>& known) const {
  return decide(predicate_, known);
}

std::optional<bool> RowCondition::decide(const Predicate& predicate,
                                         const std::map<std::string, Value>& known) const {
  if (const auto* test = std::get_if<Comparison>(&predicate.node)) {
    const auto found = known.find(columns_.at(test->column.value_or(0)).name);
    return found == known.end() ? std::nullopt : std::optional(passes(*test, found->second));
  }
  const bool is_conjunction = std::holds_alternative<format::AllOf>(predicate.node);
  std::optional<bool> result = is_conjunction;
  for (const Predicate& part : parts_of(predicate)) {
    const std::optional<bool> own = decide(part, known);
    if (own == !is_conjunction) return own;
    if (!own) result.reset();
  }
  return result;
}

}  // namespace strom::columnar
