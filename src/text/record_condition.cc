#include "text/record_condition.h"

#include <algorithm>
#include <cstdlib>

#include "base/display_text.h"
#include "base/parse_integer.h"
#include "base/strings.h"
#include "base/text_cursor.h"
#include "text/record_text.h"
#include "text/time_text.h"

namespace strom::text {

namespace {

class RecordConditionParser {
 public:
  explicit RecordConditionParser(std::string_view text) : in_(text) {}

  Result<RecordCondition> whole() {
    RecordCondition condition = STROM_TRY(joined(Kind::kAny, 0));
    if (!in_.at_end()) return expected("AND, OR or the end");
    return condition;
  }

 private:
  using Kind = RecordCondition::Kind;
  static constexpr int kMaxNesting = 20;
  static constexpr std::string_view kEnds = "(),<>=!'\"`";

  static RecordCondition negated(RecordCondition inner, bool applies) {
    if (!applies) return inner;
    RecordCondition outer{.kind = Kind::kNot};
    outer.parts.push_back(std::move(inner));
    return outer;
  }

  Result<RecordCondition> joined(Kind kind, int depth) {
    RecordCondition condition{.kind = kind};
    do {
      condition.parts.push_back(STROM_TRY(kind == Kind::kAny ? joined(Kind::kAll, depth) : one(depth)));
    } while (in_.take_word(kind == Kind::kAny ? "OR" : "AND"));
    return condition;
  }

  Result<RecordCondition> one(int depth) {
    if (depth > kMaxNesting) return expected("fewer nested parentheses");
    if (in_.take_word("NOT")) return negated(STROM_TRY(one(depth + 1)), true);
    const size_t begin = in_.position();
    if (!in_.take('(')) return test(STROM_TRY(operand()));
    // SQL needs the parentheses of (value->>'a') = 'b'.
    if (auto inner = operand(); inner.ok() && in_.take(')')) return test(*std::move(inner));
    in_.go_back(begin);
    in_.take('(');
    RecordCondition inner = STROM_TRY(joined(Kind::kAny, depth + 1));
    if (!in_.take(')')) return expected("AND, OR or ')'");
    return inner;
  }

  bool take_symbol(std::string_view symbol) {
    if (!in_.rest().starts_with(symbol)) return false;
    for (const char c : symbol) in_.take(c);
    return true;
  }

  Result<RecordCondition> operand() {
    constexpr std::array<std::string_view, kRecordColumns> kNames = {"key", "value", "timestamp", "headers"};
    const size_t begin = in_.position();
    const bool in_quotes = in_.next_is('`') || in_.next_is('"');
    const std::string name = in_quotes ? STROM_TRY(quoted()) : to_lower(in_.until("-(),<>=!'\"`"));
    RecordCondition test{.column = static_cast<size_t>(std::ranges::find(kNames, name) - kNames.begin())};
    if (test.column == kRecordColumns) {
      in_.go_back(begin);
      return expected("key, value, timestamp or headers, or a field such as value->>'name'");
    }
    while (test.column != kRecordTimestamp && (take_symbol("->>") || take_symbol("->")))
      STROM_TRY(add_steps(test.path));
    return test;
  }

  // Takes 'name', an index, or a path such as '$.items[0].name'.
  Status add_steps(std::vector<PathStep>& path) {
    const size_t begin = in_.position();
    const auto invalid = [&] {
      in_.go_back(begin);
      return expected("a field's name in 'quotes', an index, or a path such as '$.items[0].name'");
    };
    if (!in_.next_is('\'')) {
      const bool negative = in_.take('-');
      const auto index = parse_integer<int32_t>(in_.until("-(),<>=!'"));
      if (!index) return invalid();
      path.emplace_back(negative ? -*index : *index);
      return {};
    }
    const std::string text = STROM_TRY(quoted());
    if (!text.starts_with("$.") && !text.starts_with("$[")) {
      path.emplace_back(text);
      return {};
    }
    for (size_t at = 1; at < text.size();) {
      const size_t end = std::min(text.find_first_of(".[", at + 1), text.size());
      const std::string step = text.substr(at + 1, end - at - 1);
      if (text[at] == '.') {
        if (step.empty() || step.find_first_of("*\"") != std::string::npos) return invalid();
        path.emplace_back(step);
      } else {
        const auto index = parse_integer<int32_t>(std::string_view(step).substr(0, step.size() - 1));
        if (!index || !step.ends_with(']')) return invalid();
        path.emplace_back(*index);
      }
      at = end;
    }
    return {};
  }

  Result<RecordCondition> test(RecordCondition node) {
    if (in_.take_word("IS")) {
      const bool no = in_.take_word("NOT");
      if (!in_.take_word("NULL")) return expected(no ? "NULL" : "NULL or NOT NULL");
      node.kind = Kind::kIsNull;
      return negated(std::move(node), no);
    }
    const bool no = in_.take_word("NOT");
    if (in_.take_word("IN")) return negated(STROM_TRY(list(std::move(node))), no);
    node.ignores_case = node.column != kRecordTimestamp && in_.take_word("ILIKE");
    if (node.ignores_case || (node.column != kRecordTimestamp && in_.take_word("LIKE"))) {
      if (!in_.next_is('\'')) return expected("a pattern in 'quotes'");
      node.kind = Kind::kLike;
      node.text = STROM_TRY(quoted());
      if (node.ignores_case) node.text = to_lower(node.text);
      return negated(std::move(node), no);
    }
    if (no) return expected("IN or LIKE");
    for (const std::string_view symbol : {"<=", ">=", "<>", "!=", "<", ">", "="}) {
      if (!take_symbol(symbol)) continue;
      const bool differs = symbol == "!=";
      node.if_less = differs || symbol.contains('<');
      node.if_equal = !differs && symbol.contains('=');
      node.if_greater = differs || symbol.contains('>');
      return compared(std::move(node));
    }
    return expected("=, <>, <, <=, >, >=, IN, LIKE or IS");
  }

  Result<RecordCondition> list(RecordCondition node) {
    node.if_equal = true;
    RecordCondition any{.kind = Kind::kAny};
    if (!in_.take('(')) return expected("'('");
    do {
      any.parts.push_back(STROM_TRY(compared(node)));
    } while (in_.take(','));
    if (!in_.take(')')) return expected("',' or ')'");
    return any;
  }

  Result<RecordCondition> compared(RecordCondition node) {
    const size_t begin = in_.position();
    const bool in_quotes = in_.next_is('\'');
    node.kind = Kind::kCompare;
    node.text = in_quotes ? STROM_TRY(quoted()) : std::string(in_.until(kEnds));
    if (node.column == kRecordTimestamp) {
      const auto time = parse_timestamp(node.text, /*with_zone=*/true);
      if (!time.ok()) return wrong(begin, time.error().message);
      node.number = static_cast<long double>(time->millis) + time->nanos_of_milli / 1e6L;
    } else if (!in_quotes) {
      node.text = to_lower(node.text);
      node.number = parse_record_number(node.text);
      if (!node.number && node.text != "true" && node.text != "false") {
        in_.go_back(begin);
        return expected(node.text == "null" ? "a value; IS NULL finds nulls"
                                            : "a string in 'quotes', a number, true or false");
      }
    }
    return node;
  }

  Result<std::string> quoted() {
    const size_t begin = in_.position();
    auto text = in_.quoted();
    if (!text) return wrong(begin, "unterminated quote");
    return *std::move(text);
  }

  Error expected(std::string_view what) const {
    const std::string found = in_.at_end() ? "the end" : fmt::format("'{}'", excerpt(in_.rest()));
    return wrong(in_.position(), fmt::format("expected {}, found {}", what, found));
  }
  Error wrong(size_t position, std::string_view what) const {
    const size_t characters = count_characters(in_.text().substr(0, position));
    return make_error(ErrorCode::kInvalidConfig, "at character {}: {}", characters + 1, what);
  }

  TextCursor in_;
};

}  // namespace

Result<RecordCondition> parse_record_condition(std::string_view text) {
  constexpr size_t kMaxConditionBytes = 16 << 10;
  if (text.size() <= kMaxConditionBytes) return RecordConditionParser(text).whole();
  return make_error(ErrorCode::kInvalidConfig, "the condition has {} bytes, the limit is {}", text.size(),
                    kMaxConditionBytes);
}

std::optional<long double> parse_record_number(const std::string& text) {
  if (text.empty() || text.find_first_not_of("0123456789+-.eE") != std::string::npos) return std::nullopt;
  char* end = nullptr;
  const long double number = std::strtold(text.c_str(), &end);
  return end == text.c_str() + text.size() ? std::optional(number) : std::nullopt;
}

}  // namespace strom::text
