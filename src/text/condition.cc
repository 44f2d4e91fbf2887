#include "text/condition.h"

#include <array>
#include <utility>

#include "base/strings.h"
#include "base/text_cursor.h"
#include "text/value_text.h"

namespace strom::text {

using format::Operator;
using format::Predicate;
using format::Value;
using model::Column;
using model::TypeRoot;

namespace {

// Of parentheses and NOT. Each may be two levels of the predicate, and servers read 50.
constexpr int kMaxDepth = 20;
constexpr std::string_view kMarks = "(),<>=!'\"`";

// The longer ones first.
constexpr auto kComparisons =
    std::to_array<std::pair<std::string_view, Operator>>({{"<=", Operator::kLessOrEqual},
                                                          {">=", Operator::kGreaterOrEqual},
                                                          {"<>", Operator::kNotEqual},
                                                          {"!=", Operator::kNotEqual},
                                                          {"<", Operator::kLess},
                                                          {">", Operator::kGreater},
                                                          {"=", Operator::kEqual}});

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

class Parser {
 public:
  Parser(std::string_view text, const model::Schema& schema) : in_(text), schema_(schema) {}

  Result<Predicate> whole() {
    Predicate condition = STROM_TRY(any(0));
    if (!in_.at_end()) return expected("AND, OR or the end");
    return condition;
  }

 private:
  Result<Predicate> any(int depth) {
    std::vector<Predicate> parts;
    do {
      parts.push_back(STROM_TRY(all(depth)));
    } while (in_.take_word("OR"));
    return parts.size() == 1 ? parts[0] : Predicate::any_of(std::move(parts));
  }

  Result<Predicate> all(int depth) {
    std::vector<Predicate> parts;
    do {
      parts.push_back(STROM_TRY(one(depth)));
    } while (in_.take_word("AND"));
    return parts.size() == 1 ? parts[0] : Predicate::all_of(std::move(parts));
  }

  // NOT and what it is about, a condition in parentheses, or a test.
  Result<Predicate> one(int depth) {
    if (depth > kMaxDepth) return expected("fewer nested parentheses");
    const size_t begin = in_.position();
    if (in_.take_word("NOT")) return negated(begin, STROM_TRY(one(depth + 1)));
    if (!in_.take('(')) return test();
    Predicate inner = STROM_TRY(any(depth + 1));
    if (!in_.take(')')) return expected("AND, OR or ')'");
    return inner;
  }

  Result<Predicate> test() {
    const size_t column = STROM_TRY(this->column());
    if (in_.take_word("IS")) {
      const bool no = in_.take_word("NOT");
      if (!in_.take_word("NULL")) return expected(no ? "NULL" : "NULL or NOT NULL");
      return Predicate::compare(schema_, column, no ? Operator::kIsNotNull : Operator::kIsNull);
    }
    const size_t begin = in_.position();
    const bool no = in_.take_word("NOT");
    if (in_.take_word("IN")) {
      return Predicate::compare(schema_, column, no ? Operator::kNotIn : Operator::kIn,
                                STROM_TRY(list(column)));
    }
    if (in_.take_word("LIKE")) {
      Predicate like = STROM_TRY(this->like(column));
      return no ? negated(begin, like) : like;
    }
    if (no) return expected("IN or LIKE");
    const Operator op = STROM_TRY(comparison());
    return Predicate::compare(schema_, column, op, {STROM_TRY(value(column))});
  }

  Result<size_t> column() {
    const size_t begin = in_.position();
    const bool in_quotes = in_.next_is('`') || in_.next_is('"');
    const std::string name = in_quotes ? STROM_TRY(quoted()) : std::string(in_.word());
    const auto index = schema_.index_of(name);
    if (!index) {
      std::vector<std::string_view> names;
      for (const Column& column : schema_.columns()) names.push_back(column.name);
      in_.go_back(begin);
      return expected(fmt::format("one of the columns {}", fmt::join(names, ", ")));
    }
    const Column& found = schema_.columns()[*index];
    if (found.type.is_nested()) {
      return wrong(begin, fmt::format("column {} can't be compared: it is {}", found.name, found.type));
    }
    return *index;
  }

  Result<Operator> comparison() {
    for (const auto& [text, op] : kComparisons) {
      if (!in_.rest().starts_with(text)) continue;
      for (const char c : text) in_.take(c);
      return op;
    }
    return expected("=, <>, <, <=, >, >=, IN, LIKE or IS");
  }

  Result<std::vector<Value>> list(size_t column) {
    std::vector<Value> values;
    if (!in_.take('(')) return expected("'('");
    do {
      values.push_back(STROM_TRY(value(column)));
    } while (in_.take(','));
    if (!in_.take(')')) return expected("',' or ')'");
    return values;
  }

  Result<Value> value(size_t column) {
    const Column& compared = schema_.columns()[column];
    const size_t begin = in_.position();
    std::string text;
    if (in_.next_is('\'')) {
      text = STROM_TRY(quoted());
    } else {
      text = in_.until(kMarks);
      const bool null = same_word(text, "NULL");
      if (null || text.empty() || is_text(compared)) {
        in_.go_back(begin);
        if (null) return expected("a value; IS NULL finds nulls");
        return expected(is_text(compared) ? "a string in 'quotes'" : "a value");
      }
    }
    auto value = parse_value(text, compared.type.with_nullable(true));
    if (!value.ok()) return wrong(begin, value.error().message);
    return value;
  }

  Result<Predicate> like(size_t column) {
    const size_t begin = in_.position();
    const Column& compared = schema_.columns()[column];
    if (!is_text(compared)) {
      return wrong(begin,
                   fmt::format("LIKE requires a string, but column {} is {}", compared.name, compared.type));
    }
    if (!in_.next_is('\'')) return expected("a pattern in 'quotes'");
    auto pattern = read_pattern(STROM_TRY(quoted()));
    if (!pattern) {
      in_.go_back(begin);
      return expected(R"('text%', '%text' or '%text%', in which \% and \_ stand for % and _)");
    }
    return Predicate::compare(schema_, column, pattern->first, {Value(std::move(pattern->second))});
  }

  Result<Predicate> negated(size_t begin, const Predicate& condition) const {
    auto opposite = condition.negated();
    if (!opposite) return wrong(begin, "NOT can't be applied to LIKE with a %");
    return *std::move(opposite);
  }

  Result<std::string> quoted() {
    const size_t begin = in_.position();
    auto text = in_.quoted();
    if (!text) return wrong(begin, "unterminated quote");
    return *std::move(text);
  }

  Error expected(std::string_view what) const {
    const std::string found = in_.at_end() ? "the end" : fmt::format("'{}'", in_.rest());
    return wrong(in_.position(), fmt::format("expected {}, found {}", what, found));
  }
  Error wrong(size_t position, std::string_view what) const {
    const size_t characters = count_characters(in_.text().substr(0, position));
    return make_error(ErrorCode::kInvalidConfig, "at character {}: {}", characters + 1, what);
  }

  TextCursor in_;
  const model::Schema& schema_;
};

}  // namespace

Result<Predicate> parse_condition(std::string_view text, const model::Schema& schema) {
  return Parser(text, schema).whole();
}

}  // namespace strom::text
