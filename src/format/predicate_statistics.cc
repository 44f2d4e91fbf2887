// What the statistics of a batch say about a predicate.
#include <algorithm>
#include <cmath>

#include "format/predicate.h"
#include "format/row/row_codec.h"
#include "format/row/row_converter.h"

namespace strom::format {

using model::DataType;
using model::TypeRoot;

namespace {

// Smallest and largest value of a column that is not all null.
struct Bounds {
  Value min;
  Value max;
};

// Writers compute bounds before they round values to what the column stores (whole seconds for precision 0,
// microseconds for 4 to 6), and sort NaN in different ways: such bounds say nothing about the rows.
bool is_exact(const DataType& type, const Value& bound) {
  if (const float* number = bound.get_if<float>()) return !std::isnan(*number);
  if (const double* number = bound.get_if<double>()) return !std::isnan(*number);
  if (type.root == TypeRoot::kTime) return type.precision > 0 || bound.get<int32_t>() % 1000 == 0;
  const Timestamp* time = bound.get_if<Timestamp>();
  if (time == nullptr || type.precision > 6) return true;
  return time->nanos_of_milli % 1000 == 0 && (type.precision > 0 || time->millis % 1000 == 0);
}

std::optional<Bounds> read_bounds(const DataType& type, const BatchStatistics& statistics, size_t index) {
  const size_t arity = statistics.columns.size();
  auto min = decode_aligned_field(type, arity, index, statistics.min_row);
  auto max = decode_aligned_field(type, arity, index, statistics.max_row);
  if (!min.ok() || !max.ok() || min->is_null() || max->is_null()) return std::nullopt;
  if (!is_exact(type, *min) || !is_exact(type, *max)) return std::nullopt;
  return Bounds{*std::move(min), *std::move(max)};
}

bool contains(const Bounds& bounds, const Value& literal) {
  return !literal.is_null() && !(sql_order(bounds.min, literal) > 0) && !(sql_order(bounds.max, literal) < 0);
}

// All rows have this one value.
bool is_constant(const Bounds& bounds, const Value& literal) {
  return !literal.is_null() && sql_order(bounds.min, literal) == 0 && sql_order(bounds.max, literal) == 0;
}

bool may_have_prefix(const Bounds& bounds, const std::string& prefix) {
  return bounds.min.get<std::string>().substr(0, prefix.size()) <= prefix &&
         bounds.max.get<std::string>() >= prefix;
}

// Written as negations, so that what can't be ordered (a literal NaN) rules out nothing.
bool may_hold(const Comparison& test, const Bounds& bounds) {
  if (test.op == Operator::kIn) {
    return std::ranges::any_of(test.literals,
                               [&](const Value& literal) { return contains(bounds, literal); });
  }
  if (test.op == Operator::kNotIn) {
    return std::ranges::none_of(test.literals, [&](const Value& literal) {
      return literal.is_null() || is_constant(bounds, literal);
    });
  }
  const Value& literal = test.literals[0];
  if (literal.is_null()) return false;
  switch (test.op) {
    case Operator::kEqual:
      return contains(bounds, literal);
    case Operator::kNotEqual:
      return !is_constant(bounds, literal);
    case Operator::kLess:
      return !(sql_order(bounds.min, literal) >= 0);
    case Operator::kLessOrEqual:
      return !(sql_order(bounds.min, literal) > 0);
    case Operator::kGreater:
      return !(sql_order(bounds.max, literal) <= 0);
    case Operator::kGreaterOrEqual:
      return !(sql_order(bounds.max, literal) < 0);
    case Operator::kStartsWith:
      return may_have_prefix(bounds, literal.get<std::string>());
    default:
      return true;
  }
}

bool may_match_batch(const Comparison& test, const BatchStatistics& statistics, int32_t record_count) {
  if (!test.column) return true;
  auto found = std::ranges::find_if(
      statistics.columns, [&](int16_t column) { return static_cast<size_t>(column) == *test.column; });
  if (found == statistics.columns.end()) return true;
  const auto index = static_cast<size_t>(found - statistics.columns.begin());
  const int32_t nulls = statistics.null_counts[index];
  if (nulls > record_count) return true;  // that can't be
  if (test.op == Operator::kIsNull) return nulls > 0;
  if (nulls == record_count) return false;
  if (test.op == Operator::kIsNotNull) return true;
  std::optional<Bounds> bounds =
      read_bounds(test.stored_type ? *test.stored_type : test.type, statistics, index);
  if (bounds && test.stored_type)
    bounds = Bounds{widen_value(bounds->min, test.type), widen_value(bounds->max, test.type)};
  return !bounds || may_hold(test, *bounds);
}

}  // namespace

bool Predicate::may_match(const BatchStatistics& statistics, int32_t record_count) const {
  auto part_may = [&](const Predicate& part) { return part.may_match(statistics, record_count); };
  if (const auto* test = std::get_if<Comparison>(&node)) {
    return may_match_batch(*test, statistics, record_count);
  }
  if (const auto* all = std::get_if<AllOf>(&node)) return std::ranges::all_of(all->parts, part_may);
  return std::ranges::any_of(std::get<AnyOf>(node).parts, part_may);
}

}  // namespace strom::format
