#include "text/sql_cursor.h"

#include <algorithm>

#include "base/display_text.h"
#include "base/parse_integer.h"
#include "base/text_cursor.h"

namespace strom::text {

namespace {

int bracket_step(const Lexeme& lexeme) {
  if (lexeme.kind != Lexeme::Kind::kSymbol) return 0;
  if (std::string_view("([{").contains(lexeme.text)) return 1;
  return std::string_view(")]}").contains(lexeme.text) ? -1 : 0;
}

bool is_one_balanced_statement(const std::vector<Lexeme>& lexemes) {
  constexpr std::string_view kOpening = "([{";
  constexpr std::string_view kClosing = ")]}";
  std::string awaited;
  for (const Lexeme& lexeme : lexemes) {
    if (lexeme.kind != Lexeme::Kind::kSymbol) continue;
    const char symbol = lexeme.text.front();
    if (symbol == ';') return false;
    if (kOpening.contains(symbol)) awaited += kClosing[kOpening.find(symbol)];
    if (!kClosing.contains(symbol)) continue;
    if (!awaited.ends_with(symbol)) return false;
    awaited.pop_back();
  }
  return awaited.empty();
}

}  // namespace

std::optional<SqlCursor> SqlCursor::open(std::string_view text, size_t max_lexemes) {
  SqlCursor cursor;
  while (!text.empty()) {
    if (cursor.lexemes_.size() == max_lexemes) return cursor;
    const Lexeme next = take_lexeme(text);
    if (next.open) return std::nullopt;
    if (next.kind != Lexeme::Kind::kComment && next.kind != Lexeme::Kind::kEnd)
      cursor.lexemes_.push_back(next);
  }
  while (!cursor.lexemes_.empty() && cursor.lexemes_.back().text == ";") cursor.lexemes_.pop_back();
  if (!is_one_balanced_statement(cursor.lexemes_)) return std::nullopt;
  return cursor;
}

const Lexeme& SqlCursor::peek(size_t ahead) const {
  static constexpr Lexeme kPastTheEnd;
  return next_ + ahead < lexemes_.size() ? lexemes_[next_ + ahead] : kPastTheEnd;
}

std::string_view SqlCursor::text_since(size_t begin) const {
  if (begin >= next_) return {};
  return {lexemes_[begin].text.begin(), lexemes_[next_ - 1].text.end()};
}

size_t SqlCursor::matched_length(Phrase phrase) const {
  for (size_t count = 1;; ++count) {
    const size_t space = phrase.find(' ');
    if (!same_word(peek(count - 1).text, phrase.substr(0, space))) return 0;
    if (space == std::string_view::npos) return count;
    phrase.remove_prefix(space + 1);
  }
}

bool SqlCursor::next_is_any(std::initializer_list<Phrase> phrases) const {
  return std::ranges::any_of(phrases, [this](Phrase phrase) { return next_is(phrase); });
}

bool SqlCursor::take(Phrase phrase) {
  const size_t length = matched_length(phrase);
  next_ += length;
  return length > 0;
}

Status SqlCursor::expect(Phrase phrase) {
  return take(phrase) ? Status() : unexpected(fmt::format("'{}'", phrase));
}

Status SqlCursor::expect_end() const { return at_end() ? Status() : unexpected("the end of the statement"); }

void SqlCursor::skip() {
  for (int64_t depth = 0; !at_end();) {
    depth += bracket_step(lexemes_[next_++]);
    if (depth <= 0) return;
  }
}

bool SqlCursor::continues_expression() const {
  if (next_ == 0 || peek().kind != Lexeme::Kind::kWord) return false;
  const std::string_view previous = lexemes_[next_ - 1].text;
  return previous == "." || same_word(previous, "AS") || (same_word(previous, "DISTINCT") && next_is("FROM"));
}

std::string_view SqlCursor::take_until(std::initializer_list<Phrase> stops) {
  const size_t begin = next_;
  while (!at_end() && bracket_step(peek()) >= 0 && (!next_is_any(stops) || continues_expression())) skip();
  return text_since(begin);
}

Result<std::string> SqlCursor::name() {
  if (peek().kind == Lexeme::Kind::kString) return string();
  if (!peek().is_name()) return unexpected("a name");
  return lexemes_[next_++].unquoted();
}

Result<std::vector<std::string>> SqlCursor::dotted_name() {
  std::vector<std::string> parts;
  do {
    parts.push_back(STROM_TRY(name()));
  } while (take("."));
  return parts;
}

Result<std::vector<std::string>> SqlCursor::name_list() {
  STROM_TRY(expect("("));
  std::vector<std::string> names;
  do {
    names.push_back(STROM_TRY(name()));
  } while (take(",") && !next_is(")"));
  STROM_TRY(expect(")"));
  return names;
}

Result<std::string> SqlCursor::string() {
  const std::string_view text = peek().text;
  if (peek().kind != Lexeme::Kind::kString || (text.front() != '\'' && text.front() != '$'))
    return unexpected("a string in single quotes, without a prefix");
  return lexemes_[next_++].unquoted();
}

Result<int32_t> SqlCursor::integer() {
  if (peek().kind != Lexeme::Kind::kNumber) return unexpected("an integer");
  const auto value = parse_integer<int32_t>(peek().text);
  if (!value) return unexpected("an integer below 2^31");
  ++next_;
  return *value;
}

Error SqlCursor::unexpected(std::string_view what) const {
  if (at_end())
    return make_error(ErrorCode::kInvalidConfig, "expected {}, found the end of the statement", what);
  const std::string_view rest(peek().text.begin(), lexemes_.back().text.end());
  return make_error(ErrorCode::kInvalidConfig, "expected {}, found: {}", what, excerpt(rest));
}

}  // namespace strom::text
