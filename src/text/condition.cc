#include "text/condition.h"

#include "text/condition_syntax.h"
#include "text/value_text.h"

namespace strom::text {

using format::Operator;
using format::Predicate;
using format::Value;
using model::Column;
using model::TypeRoot;

namespace {

bool is_text(const Column& column) {
  return column.type.root == TypeRoot::kChar || column.type.root == TypeRoot::kString;
}

// `%` at the begin, at the end or at both, as a test without wildcards. Nothing for other patterns.
std::optional<std::pair<Operator, std::string>> read_pattern(std::string_view pattern) {
  bool before = false;
  bool after = false;
  std::string text;
  for (size_t i = 0; i < pattern.size(); ++i) {
    if (pattern[i] == '%') {
      (text.empty() ? before : after) = true;
      continue;
    }
    if (pattern[i] == '_' || after) return std::nullopt;
    if (pattern[i] == '\\' && ++i == pattern.size()) return std::nullopt;
    text += pattern[i];
  }
  const Operator open = after ? Operator::kStartsWith : Operator::kEqual;
  return std::pair(before ? (after ? Operator::kContains : Operator::kEndsWith) : open, std::move(text));
}

class RowConditionParser final : public ConditionSyntaxParser {
 public:
  RowConditionParser(std::string_view text, const model::Schema& schema)
      : ConditionSyntaxParser(text), schema_(schema) {}

  Result<Predicate> to_predicate(const ConditionSyntax& node) const {
    using enum ConditionSyntax::Kind;
    if (node.kind == kIsNull) return Predicate::compare(schema_, node.column, Operator::kIsNull);
    if (node.kind == kLike) {
      auto [op, text] = read_pattern(node.literals[0].text).value();
      return Predicate::compare(schema_, node.column, op, {Value(std::move(text))});
    }
    if (node.kind == kCompare) {
      std::vector<Value> values;
      for (const ConditionLiteral& literal : node.literals) {
        auto value = parse_value(literal.text, schema_.columns()[node.column].type.with_nullable(true));
        if (!value.ok()) return wrong(literal.position, value.error().message);
        values.push_back(*std::move(value));
      }
      return Predicate::compare(schema_, node.column, node.op, std::move(values));
    }
    std::vector<Predicate> parts;
    for (const ConditionSyntax& part : node.parts) parts.push_back(STROM_TRY(to_predicate(part)));
    if (node.kind != kNot)
      return (node.kind == kAny ? Predicate::any_of : Predicate::all_of)(std::move(parts));
    auto opposite = parts[0].negated();
    if (!opposite) return wrong(node.position, "NOT can't be applied to LIKE with a %");
    return *std::move(opposite);
  }

 private:
  Result<ConditionSyntax> operand() override {
    const size_t begin = in_.position();
    const bool in_quotes = in_.next_is('`') || in_.next_is('"');
    const std::string name = in_quotes ? STROM_TRY(quoted()) : std::string(in_.word());
    const auto index = schema_.index_of(name);
    if (!index) {
      std::vector<std::string_view> names;
      for (const Column& column : schema_.columns()) names.push_back(column.name);
      return expected(begin, fmt::format("one of the columns {}", fmt::join(names, ", ")));
    }
    const Column& found = schema_.columns()[*index];
    if (found.type.is_nested())
      return wrong(begin, fmt::format("column {} can't be compared: it is {}", found.name, found.type));
    return ConditionSyntax{.column = *index};
  }

  Status check(const ConditionSyntax& test, ConditionLiteral& literal) override {
    const Column& column = schema_.columns()[test.column];
    if (!literal.quoted && (literal.text.empty() || is_text(column)))
      return expected(literal.position, is_text(column) ? "a string in 'quotes'" : "a value");
    if (test.kind != ConditionSyntax::Kind::kLike) return {};
    if (test.ignores_case) return wrong(literal.position, "ILIKE requires SQL; use LIKE");
    if (!is_text(column)) {
      return wrong(literal.position,
                   fmt::format("LIKE requires a string, but column {} is {}", column.name, column.type));
    }
    if (read_pattern(literal.text)) return {};
    return expected(literal.position,
                    R"('text%', '%text' or '%text%', in which \% and \_ stand for % and _)");
  }

  const model::Schema& schema_;
};

}  // namespace

Result<Predicate> parse_condition(std::string_view text, const model::Schema& schema) {
  RowConditionParser parser(text, schema);
  return parser.to_predicate(STROM_TRY(parser.parse()));
}

}  // namespace strom::text
