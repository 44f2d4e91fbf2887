#include "text/condition_syntax.h"

#include <array>

#include "base/display_text.h"
#include "base/strings.h"

namespace strom::text {

namespace {

using format::Operator;
using SyntaxKind = ConditionSyntax::Kind;

// Of parentheses and NOT. Each may be two levels of a predicate, and servers read 50.
constexpr int kMaxConditionDepth = 20;

// The longer ones come first.
constexpr auto kComparisons =
    std::to_array<std::pair<std::string_view, Operator>>({{"<=", Operator::kLessOrEqual},
                                                          {">=", Operator::kGreaterOrEqual},
                                                          {"<>", Operator::kNotEqual},
                                                          {"!=", Operator::kNotEqual},
                                                          {"<", Operator::kLess},
                                                          {">", Operator::kGreater},
                                                          {"=", Operator::kEqual}});

ConditionSyntax negated_if(bool applies, size_t position, ConditionSyntax inner) {
  if (!applies) return inner;
  ConditionSyntax outer{SyntaxKind::kNot, position};
  outer.parts.push_back(std::move(inner));
  return outer;
}

}  // namespace

Result<ConditionSyntax> ConditionSyntaxParser::parse() {
  ConditionSyntax condition = STROM_TRY(joined(SyntaxKind::kAny, 0));
  if (!in_.at_end()) return expected("AND, OR or the end");
  return condition;
}

Result<ConditionSyntax> ConditionSyntaxParser::joined(SyntaxKind kind, int depth) {
  ConditionSyntax node{kind};
  do {
    node.parts.push_back(STROM_TRY(kind == SyntaxKind::kAny ? joined(SyntaxKind::kAll, depth) : term(depth)));
  } while (in_.take_word(kind == SyntaxKind::kAny ? "OR" : "AND"));
  if (node.parts.size() > 1) return node;
  return std::move(node.parts.front());
}

Result<ConditionSyntax> ConditionSyntaxParser::term(int depth) {
  if (depth > kMaxConditionDepth) return expected("fewer nested parentheses");
  const size_t begin = in_.position();
  if (in_.take_word("NOT")) return negated_if(true, begin, STROM_TRY(term(depth + 1)));
  if (!in_.take('(')) return test(STROM_TRY(operand()));
  // SQL needs the parentheses of (value->>'a') = 'b'.
  const size_t inside = in_.position();
  if (auto inner = operand(); inner.ok() && in_.take(')')) return test(*std::move(inner));
  in_.go_back(inside);
  ConditionSyntax inner = STROM_TRY(joined(SyntaxKind::kAny, depth + 1));
  if (!in_.take(')')) return expected("AND, OR or ')'");
  return inner;
}

Result<ConditionSyntax> ConditionSyntaxParser::test(ConditionSyntax node) {
  const size_t begin = in_.position();
  const bool is = in_.take_word("IS");
  const bool no = in_.take_word("NOT");
  node.kind = is ? SyntaxKind::kIsNull : SyntaxKind::kCompare;
  if (is) {
    if (!in_.take_word("NULL")) return expected(no ? "NULL" : "NULL or NOT NULL");
    return negated_if(no, begin, std::move(node));
  }
  if (in_.take_word("IN")) {
    if (!in_.take('(')) return expected("'('");
    do {
      node = STROM_TRY(with_literal(std::move(node), Operator::kIn));
    } while (in_.take(','));
    if (!in_.take(')')) return expected("',' or ')'");
    return negated_if(no, begin, std::move(node));
  }
  if (in_.take_word("BETWEEN")) {
    ConditionSyntax both{SyntaxKind::kAll};
    both.parts.push_back(STROM_TRY(with_literal(node, Operator::kGreaterOrEqual)));
    if (!in_.take_word("AND")) return expected("AND");
    both.parts.push_back(STROM_TRY(with_literal(std::move(node), Operator::kLessOrEqual)));
    return negated_if(no, begin, std::move(both));
  }
  node.ignores_case = in_.take_word("ILIKE");
  if (node.ignores_case || in_.take_word("LIKE")) {
    if (!in_.next_is('\'')) return expected("a pattern in 'quotes'");
    node.kind = SyntaxKind::kLike;
    return negated_if(no, begin, STROM_TRY(with_literal(std::move(node), Operator::kEqual)));
  }
  if (no) return expected("IN, BETWEEN or LIKE");
  for (const auto& [symbol, op] : kComparisons) {
    if (take_symbol(symbol)) return with_literal(std::move(node), op);
  }
  return expected("=, <>, <, <=, >, >=, IN, BETWEEN, LIKE or IS");
}

Result<ConditionSyntax> ConditionSyntaxParser::with_literal(ConditionSyntax node, Operator op) {
  ConditionLiteral literal{.position = in_.position(), .quoted = in_.next_is('\'')};
  literal.text = literal.quoted ? STROM_TRY(quoted()) : std::string(in_.until("(),<>=!'\"`"));
  if (!literal.quoted && same_word(literal.text, "NULL"))
    return expected(literal.position, "a value; IS NULL finds nulls");
  node.op = op;
  STROM_TRY(check(node, literal));
  node.literals.push_back(std::move(literal));
  return node;
}

bool ConditionSyntaxParser::take_symbol(std::string_view symbol) {
  if (!in_.rest().starts_with(symbol)) return false;
  for (const char c : symbol) in_.take(c);
  return true;
}

Result<std::string> ConditionSyntaxParser::quoted() {
  const size_t begin = in_.position();
  auto text = in_.quoted();
  if (!text) return wrong(begin, "unterminated quote");
  return *std::move(text);
}

Error ConditionSyntaxParser::expected(size_t position, std::string_view what) const {
  const std::string_view rest = in_.text().substr(position);
  return wrong(position, fmt::format("expected {}, found {}", what,
                                     rest.empty() ? "the end" : fmt::format("'{}'", excerpt(rest))));
}

Error ConditionSyntaxParser::wrong(size_t position, std::string_view what) const {
  const size_t characters = count_characters(in_.text().substr(0, position));
  return make_error(ErrorCode::kInvalidConfig, "at character {}: {}", characters + 1, what);
}

}  // namespace strom::text
