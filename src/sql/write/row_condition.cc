#include "sql/write/row_condition.h"

#include <algorithm>
#include <array>

#include "base/display_text.h"
#include "base/strings.h"
#include "sql/query_errors.h"
#include "text/sql_cursor.h"

namespace strom::sql {

namespace {

using format::Operator;
using NodeKind = ConditionNode::Kind;

struct ComparisonSymbol {
  text::SqlCursor::Phrase phrase;
  Operator op;
  Operator mirrored;  // for the operands in the other order
};

// The longer ones come first.
constexpr auto kComparisonSymbols = std::to_array<ComparisonSymbol>({
    {"< =", Operator::kLessOrEqual, Operator::kGreaterOrEqual},
    {"> =", Operator::kGreaterOrEqual, Operator::kLessOrEqual},
    {"< >", Operator::kNotEqual, Operator::kNotEqual},
    {"! =", Operator::kNotEqual, Operator::kNotEqual},
    {"= =", Operator::kEqual, Operator::kEqual},
    {"<", Operator::kLess, Operator::kGreater},
    {">", Operator::kGreater, Operator::kLess},
    {"=", Operator::kEqual, Operator::kEqual},
});

constexpr auto kTextFunctions = std::to_array<std::pair<text::SqlCursor::Phrase, Operator>>({
    {"STARTS_WITH (", Operator::kStartsWith},
    {"ENDS_WITH (", Operator::kEndsWith},
    {"CONTAINS (", Operator::kContains},
});

Operator negated_if(bool negated, Operator op) {
  if (!negated) return op;
  const format::Predicate test{format::Comparison{op, std::nullopt, {}, {}}};
  return std::get<format::Comparison>(test.negated().value().node).op;
}

// Outside brackets, a constant has only operators that bind more tightly than a comparison does.
bool continues_constant(const text::Lexeme& next) {
  if (next.kind == text::Lexeme::Kind::kSymbol) return next.is_any_of("( [ + - * / % : | .");
  return next.kind != text::Lexeme::Kind::kEnd &&
         !next.is_any_of(
             "and or not is isnull notnull in like ilike glob similar between escape any all some case "
             "operator");
}

class ConditionParser {
 public:
  ConditionParser(text::SqlCursor in, const std::vector<std::string>& columns, const std::string& alias)
      : in_(std::move(in)), columns_(columns), alias_(alias) {}

  Result<RowCondition> parse() {
    condition_.root = STROM_TRY(take_junction(true, false, 0));
    if (!in_.at_end()) return in_.unexpected("AND, OR or the end");
    return std::move(condition_);
  }

 private:
  Result<ConditionNode> take_junction(bool is_or, bool negated, int depth) {
    ConditionNode node{is_or != negated ? NodeKind::kAnyOf : NodeKind::kAllOf};
    do {
      node.parts.push_back(
          STROM_TRY(is_or ? take_junction(false, negated, depth) : take_term(negated, depth)));
    } while (in_.take(is_or ? "OR" : "AND"));
    if (node.parts.size() > 1) return node;
    return std::move(node.parts.front());
  }

  bool at_term_end() const { return in_.at_end() || in_.next_is_any({"AND", "OR", ")"}); }

  // Whether the next lexeme, or the next brackets, are a whole term.
  bool next_is_term() {
    const size_t begin = in_.position();
    in_.skip();
    const bool whole = at_term_end();
    in_.go_to(begin);
    return whole;
  }

  static ConditionNode truth(bool value) { return {value ? NodeKind::kAllOf : NodeKind::kAnyOf}; }

  Result<ConditionNode> take_term(bool negated, int depth) {
    if (depth > kMaxConditionDepth)
      return make_error(kQueryInvalid, "the condition is nested more than {} times", kMaxConditionDepth);
    if (in_.take("NOT")) return take_term(!negated, depth + 1);
    if (in_.next_is("(") && next_is_term()) {
      in_.take("(");
      ConditionNode inner = STROM_TRY(take_junction(true, negated, depth + 1));
      STROM_TRY(in_.expect(")"));
      return inner;
    }
    if (in_.next_is_any({"TRUE", "FALSE"}) && next_is_term())
      return truth((in_.take("TRUE") || !in_.take("FALSE")) != negated);
    // Query builders begin a condition with these.
    if (in_.take("1 = 1")) return truth(!negated);
    if (in_.take("1 = 0")) return truth(negated);
    for (const auto& [call, op] : kTextFunctions) {
      if (negated && in_.next_is(call))
        return make_error(kQueryInvalid, "the condition negates {}", in_.peek().text);
      if (in_.take(call)) return take_text_function(op);
    }
    if (const std::optional<size_t> column = take_column()) return take_test(*column, negated);
    return take_mirrored_comparison(negated);
  }

  std::optional<size_t> find_column(const text::Lexeme& name) const {
    if (!name.is_name() || name.is_any_of("true false null")) return std::nullopt;
    const std::string wanted = name.unquoted();
    const auto found =
        std::ranges::find_if(columns_, [&](const auto& known) { return equal_ignoring_case(known, wanted); });
    if (found == columns_.end()) return std::nullopt;
    return static_cast<size_t>(found - columns_.begin());
  }

  bool is_alias(const text::Lexeme& name) const {
    return name.is_name() && equal_ignoring_case(name.unquoted(), alias_);
  }

  // A name is a function or a type if a parenthesis or a string follows it.
  bool is_applied(size_t ahead) const {
    return in_.peek(ahead + 1).text == "(" || in_.peek(ahead + 1).kind == text::Lexeme::Kind::kString;
  }

  std::optional<size_t> take_column() {
    const size_t ahead = is_alias(in_.peek()) && in_.peek(1).text == "." ? 2 : 0;
    const std::optional<size_t> column = is_applied(ahead) ? std::nullopt : find_column(in_.peek(ahead));
    if (column) in_.go_to(in_.position() + ahead + 1);
    return column;
  }

  const ComparisonSymbol* take_comparison() {
    for (const ComparisonSymbol& symbol : kComparisonSymbols) {
      if (in_.take(symbol.phrase)) return &symbol;
    }
    return nullptr;
  }

  // Checks the lexeme of a constant at the cursor. After a value, a name is a unit or a type.
  Status check_constant_part(const text::Lexeme& previous) {
    if (in_.next_is_any({"SELECT", "( FROM", "( WITH"}))
      return make_error(kQueryInvalid, "the condition has a subquery");
    if (in_.next_is("COLLATE")) return make_error(kQueryInvalid, "the condition has a collation");
    const text::Lexeme& next = in_.peek();
    if (next.is_name() && in_.peek(1).text == "(") condition_.functions.push_back(to_lower(next.unquoted()));
    const bool follows_value =
        previous.kind == text::Lexeme::Kind::kNumber || previous.kind == text::Lexeme::Kind::kString ||
        previous.kind == text::Lexeme::Kind::kParameter || previous.is_any_of(") : as");
    if (follows_value || is_applied(0) || (!find_column(next) && !is_alias(next))) return {};
    return make_error(kQueryInvalid, "the condition has {} in an expression, or compares it with a column",
                      excerpt(next.text));
  }

  Result<size_t> add_constant(ConditionConstant constant) {
    if (condition_.constants.size() == kMaxConditionConstants)
      return make_error(kQueryInvalid, "the condition has more than {} constants", kMaxConditionConstants);
    condition_.constants.push_back(std::move(constant));
    return condition_.constants.size() - 1;
  }

  // `list` is the index of the first constant of the same list, if there is an earlier one.
  Result<size_t> take_constant(size_t column, std::optional<size_t> list = std::nullopt) {
    const size_t begin = in_.position();
    const text::Lexeme first = in_.peek();
    while (continues_constant(in_.peek())) in_.skip();
    const size_t end = in_.position();
    if (end == begin) return in_.unexpected("a column or a constant");
    const std::string_view whole = in_.text_since(begin);
    std::string text;
    const char* copied = whole.data();
    text::Lexeme previous;
    for (in_.go_to(begin); in_.position() < end; in_.go_to(in_.position() + 1)) {
      STROM_TRY(check_constant_part(previous));
      previous = in_.peek();
      if (previous.text != "?") continue;
      text.append(copied, static_cast<size_t>(previous.text.data() - copied))
          .append(fmt::format(" ${} ", ++parameters_));
      copied = previous.text.data() + 1;
    }
    text.append(copied, whole.data() + whole.size());
    const bool is_untyped = end == begin + 1 && (first.kind == text::Lexeme::Kind::kString ||
                                                 first.kind == text::Lexeme::Kind::kParameter);
    return add_constant({std::move(text), column, is_untyped, list.value_or(condition_.constants.size())});
  }

  Result<ConditionNode> take_mirrored_comparison(bool negated) {
    const size_t constant = STROM_TRY(take_constant(0));
    const ComparisonSymbol* symbol = take_comparison();
    const std::optional<size_t> column = symbol != nullptr ? take_column() : std::nullopt;
    if (!column) return in_.unexpected("a comparison with a column");
    condition_.constants[constant].column = *column;
    return ConditionNode{NodeKind::kCompare, {}, *column, negated_if(negated, symbol->mirrored), {constant}};
  }

  Result<ConditionNode> take_text_function(Operator op) {
    const std::optional<size_t> column = take_column();
    if (!column) return in_.unexpected("a column");
    STROM_TRY(in_.expect(","));
    const size_t constant = STROM_TRY(take_constant(*column));
    STROM_TRY(in_.expect(")"));
    return ConditionNode{NodeKind::kCompare, {}, *column, op, {constant}};
  }

  Result<ConditionNode> test_of(NodeKind kind, size_t column, Operator op, bool negated,
                                const char* constant = nullptr) {
    const size_t index =
        STROM_TRY(constant != nullptr ? add_constant({constant, column, false, condition_.constants.size()})
                                      : take_constant(column));
    return ConditionNode{kind, {}, column, negated_if(negated, op), {index}};
  }

  Result<ConditionNode> take_is_test(size_t column, bool negated) {
    if (in_.take("NULL"))
      return ConditionNode{NodeKind::kCompare, {}, column, negated_if(negated, Operator::kIsNull)};
    if (in_.take("TRUE")) return test_of(NodeKind::kNullSafe, column, Operator::kEqual, negated, "true");
    if (in_.take("FALSE")) return test_of(NodeKind::kNullSafe, column, Operator::kEqual, negated, "false");
    STROM_TRY(in_.expect("DISTINCT FROM"));
    return test_of(NodeKind::kNullSafe, column, Operator::kNotEqual, negated);
  }

  Result<ConditionNode> take_in_list(size_t column, bool negated) {
    ConditionNode node{NodeKind::kCompare, {}, column, negated_if(negated, Operator::kIn)};
    const size_t list = condition_.constants.size();
    if (in_.next_is_any({"SELECT", "FROM", "WITH", "VALUES"}))
      return make_error(kQueryInvalid, "the condition has a subquery");
    do {
      node.constants.push_back(STROM_TRY(take_constant(column, list)));
    } while (in_.take(",") && !in_.next_is(")"));
    STROM_TRY(in_.expect(")"));
    return node;
  }

  Result<ConditionNode> take_between(size_t column, bool negated) {
    ConditionNode node{negated ? NodeKind::kAnyOf : NodeKind::kAllOf};
    node.parts.push_back(STROM_TRY(test_of(NodeKind::kCompare, column, Operator::kGreaterOrEqual, negated)));
    STROM_TRY(in_.expect("AND"));
    node.parts.push_back(STROM_TRY(test_of(NodeKind::kCompare, column, Operator::kLessOrEqual, negated)));
    --condition_.constants.back().list;
    return node;
  }

  Result<ConditionNode> take_test(size_t column, bool negated) {
    if (at_term_end()) return test_of(NodeKind::kCompare, column, Operator::kEqual, negated, "true");
    if (const ComparisonSymbol* symbol = take_comparison())
      return test_of(NodeKind::kCompare, column, symbol->op, negated);
    const bool is = in_.take("IS");
    negated = negated != in_.take("NOT");
    if (is) return take_is_test(column, negated);
    if (in_.take("IN (")) return take_in_list(column, negated);
    if (in_.take("BETWEEN")) return take_between(column, negated);
    if (in_.take("LIKE")) return test_of(NodeKind::kLike, column, Operator::kEqual, negated);
    return in_.unexpected("a comparison, IN, BETWEEN, LIKE or IS after the column");
  }

  text::SqlCursor in_;
  const std::vector<std::string>& columns_;
  const std::string& alias_;
  RowCondition condition_;
  size_t parameters_ = 0;
};

}  // namespace

Result<RowCondition> parse_row_condition(std::string_view text, const std::vector<std::string>& columns,
                                         const std::string& alias) {
  std::optional<text::SqlCursor> in = text::SqlCursor::open(text);
  if (!in) return make_error(kQueryInvalid, "the condition's quotes or brackets are not closed");
  return ConditionParser(*std::move(in), columns, alias).parse();
}

}  // namespace strom::sql
