#include "text/record_condition.h"

#include <algorithm>
#include <cstdlib>

#include "base/parse_integer.h"
#include "base/strings.h"
#include "text/record_text.h"
#include "text/time_text.h"

namespace strom::text {

namespace {

class RecordConditionParser final : public ConditionSyntaxParser {
 public:
  using ConditionSyntaxParser::ConditionSyntaxParser;

 private:
  Result<ConditionSyntax> operand() override {
    constexpr std::array<std::string_view, kRecordColumns> kNames = {"key", "value", "timestamp", "headers"};
    const size_t begin = in_.position();
    const bool in_quotes = in_.next_is('`') || in_.next_is('"');
    const std::string name = in_quotes ? STROM_TRY(quoted()) : to_lower(in_.until("-(),<>=!'\"`"));
    ConditionSyntax test{.column = static_cast<size_t>(std::ranges::find(kNames, name) - kNames.begin())};
    if (test.column == kRecordColumns)
      return expected(begin, "key, value, timestamp or headers, or a field such as value->>'name'");
    while (test.column != kRecordTimestamp && (take_symbol("->>") || take_symbol("->")))
      STROM_TRY(add_steps(test.path));
    return test;
  }

  // Takes 'name', an index, or a path such as '$.items[0].name'.
  Status add_steps(std::vector<PathStep>& path) {
    const size_t begin = in_.position();
    const auto invalid = [&] {
      return expected(begin, "a field's name in 'quotes', an index, or a path such as '$.items[0].name'");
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

  Status check(const ConditionSyntax& test, ConditionLiteral& literal) override {
    if (test.kind == ConditionSyntax::Kind::kLike) {
      if (test.column == kRecordTimestamp) return wrong(literal.position, "LIKE cannot test the timestamp");
      if (test.ignores_case) literal.text = to_lower(literal.text);
    } else if (test.column == kRecordTimestamp) {
      const auto time = parse_timestamp(literal.text, /*with_zone=*/true);
      if (!time.ok()) return wrong(literal.position, time.error().message);
      literal.number = static_cast<long double>(time->millis) + time->nanos_of_milli / 1e6L;
    } else if (!literal.quoted) {
      literal.text = to_lower(literal.text);
      literal.number = parse_record_number(literal.text);
      if (!literal.number && literal.text != "true" && literal.text != "false")
        return expected(literal.position, "a string in 'quotes', a number, true or false");
    }
    return {};
  }
};

}  // namespace

Result<ConditionSyntax> parse_record_condition(std::string_view text) {
  constexpr size_t kMaxConditionBytes = 16 << 10;
  if (text.size() <= kMaxConditionBytes) return RecordConditionParser(text).parse();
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
