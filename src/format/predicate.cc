#include "format/predicate.h"

#include <algorithm>
#include <utility>

#include "format/row/row_codec.h"
#include "format/row/row_converter.h"

namespace strom::format {

using model::DataType;
using model::Schema;

namespace {

template <class... Args>
Error wrong(fmt::format_string<Args...> format, Args&&... args) {
  return make_error(ErrorCode::kUnknownServerError, "invalid predicate: {}",
                    fmt::format(format, std::forward<Args>(args)...));
}

bool is_null_test(Operator op) { return op == Operator::kIsNull || op == Operator::kIsNotNull; }
bool is_text_test(Operator op) {
  return op == Operator::kStartsWith || op == Operator::kContains || op == Operator::kEndsWith;
}
bool takes_list(Operator op) { return op == Operator::kIn || op == Operator::kNotIn; }

// Each literal is null or a value of `type`: a row of them can be written.
Status check_literals(const DataType& type, const std::vector<Value>& literals) {
  const DataType nullable = type.with_nullable(true);
  std::vector<model::DataField> fields;
  for (size_t i = 0; i < literals.size(); ++i) fields.push_back({fmt::format("literal {}", i), nullable});
  auto row = encode_row(RowFormat::kAligned, DataType::row(std::move(fields)), {literals});
  if (!row.ok()) return wrong("{}", row.error().message);
  return {};
}

bool holds(Operator op, const Value& value, const Value& literal) {
  switch (op) {
    case Operator::kStartsWith:
      return value.get<std::string>().starts_with(literal.get<std::string>());
    case Operator::kContains:
      return value.get<std::string>().find(literal.get<std::string>()) != std::string::npos;
    case Operator::kEndsWith:
      return value.get<std::string>().ends_with(literal.get<std::string>());
    case Operator::kNotEqual:
      return sql_order(value, literal) != 0;
    case Operator::kLess:
      return sql_order(value, literal) < 0;
    case Operator::kLessOrEqual:
      return sql_order(value, literal) <= 0;
    case Operator::kGreater:
      return sql_order(value, literal) > 0;
    case Operator::kGreaterOrEqual:
      return sql_order(value, literal) >= 0;
    default:
      return sql_order(value, literal) == 0;
  }
}

bool matches_value(const Comparison& test, const Value& value) {
  if (is_null_test(test.op)) return value.is_null() == (test.op == Operator::kIsNull);
  if (value.is_null()) return false;
  auto equals = [&](const Value& literal) {
    return !literal.is_null() && holds(Operator::kEqual, value, literal);
  };
  if (test.op == Operator::kIn) return std::ranges::any_of(test.literals, equals);
  if (test.op == Operator::kNotIn) {
    return std::ranges::none_of(test.literals, equals) &&
           std::ranges::none_of(test.literals, &Value::is_null);
  }
  return !test.literals[0].is_null() && holds(test.op, value, test.literals[0]);
}

bool matches_row(const Comparison& test, const RowValue& row) {
  static const Value kNull;
  const Value& value = test.column && *test.column < row.fields.size() ? row.fields[*test.column] : kNull;
  return test.stored_type ? matches_value(test, widen_value(value, test.type)) : matches_value(test, value);
}

// Values are compared in the wider of the two types.
void compare_with_column(Comparison& test, size_t index, const DataType& type) {
  if (model::is_widening(type, test.type)) {
    test.stored_type = type;
  } else if (model::is_widening(test.type, type)) {
    test.type = type;
    for (Value& literal : test.literals) literal = widen_value(std::move(literal), type);
  } else if (type.root != test.type.root) {
    return;
  }
  test.column = index;
}

std::optional<Operator> opposite(Operator op) {
  using enum Operator;
  constexpr std::pair<Operator, Operator> kOpposites[] = {{kEqual, kNotEqual},
                                                          {kLess, kGreaterOrEqual},
                                                          {kGreater, kLessOrEqual},
                                                          {kIsNull, kIsNotNull},
                                                          {kIn, kNotIn}};
  for (const auto& [one, other] : kOpposites) {
    if (op == one) return other;
    if (op == other) return one;
  }
  return std::nullopt;
}

Status check_operator(const model::Column& column, Operator op, size_t literals) {
  const bool text =
      column.type.root == model::TypeRoot::kChar || column.type.root == model::TypeRoot::kString;
  if (column.type.is_nested() || (is_text_test(op) && !text)) {
    return wrong("operator {} does not support column '{}' of type {}", static_cast<int>(op), column.name,
                 column.type);
  }
  const size_t expected = is_null_test(op) ? 0 : 1;
  if (!takes_list(op) && literals != expected) {
    return wrong("operator {} on column '{}' takes {} literals, found {}", static_cast<int>(op), column.name,
                 expected, literals);
  }
  return {};
}

}  // namespace

Result<Predicate> Predicate::compare(const Schema& schema, size_t column, Operator op,
                                     std::vector<Value> literals) {
  if (column >= schema.columns().size()) {
    return wrong("column {} is out of range for a schema of {} columns", column, schema.columns().size());
  }
  const model::Column& compared = schema.columns()[column];
  STROM_TRY(check_operator(compared, op, literals.size()));
  STROM_TRY(check_literals(compared.type, literals));
  return Predicate{Comparison{op, column, compared.type, std::move(literals)}};
}

std::optional<Predicate> Predicate::negated() const {
  if (const auto* test = std::get_if<Comparison>(&node)) {
    const std::optional<Operator> op = opposite(test->op);
    if (!op) return std::nullopt;
    return Predicate{Comparison{*op, test->column, test->type, test->literals, test->stored_type}};
  }
  const auto* all = std::get_if<AllOf>(&node);
  std::vector<Predicate> parts;
  for (const Predicate& part : all != nullptr ? all->parts : std::get<AnyOf>(node).parts) {
    std::optional<Predicate> negated = part.negated();
    if (!negated) return std::nullopt;
    parts.push_back(*std::move(negated));
  }
  return all != nullptr ? any_of(std::move(parts)) : all_of(std::move(parts));
}

Predicate Predicate::for_schema(const Schema& from, const Schema& to) const {
  Predicate moved = *this;
  if (auto* test = std::get_if<Comparison>(&moved.node)) {
    if (!test->column) return moved;
    const int32_t id = from.columns()[*test->column].id;
    auto found = std::ranges::find(to.columns(), id, &model::Column::id);
    test->column.reset();
    test->stored_type.reset();
    if (found != to.columns().end())
      compare_with_column(*test, static_cast<size_t>(found - to.columns().begin()), found->type);
    return moved;
  }
  auto* all = std::get_if<AllOf>(&moved.node);
  for (Predicate& part : all != nullptr ? all->parts : std::get<AnyOf>(moved.node).parts) {
    part = part.for_schema(from, to);
  }
  return moved;
}

bool Predicate::matches(const RowValue& row) const {
  auto part_matches = [&](const Predicate& part) { return part.matches(row); };
  if (const auto* test = std::get_if<Comparison>(&node)) return matches_row(*test, row);
  if (const auto* all = std::get_if<AllOf>(&node)) return std::ranges::all_of(all->parts, part_matches);
  return std::ranges::any_of(std::get<AnyOf>(node).parts, part_matches);
}

}  // namespace strom::format
