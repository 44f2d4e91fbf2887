// SqlCursor::open(): splits text into lexemes.
#include <algorithm>

#include "sql/write/sql_cursor.h"

namespace strom::sql {

namespace {

constexpr size_t kNotClosed = std::string_view::npos;

bool is_sql_digit(char c) { return c >= '0' && c <= '9'; }
bool is_sql_letter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || static_cast<uint8_t>(c) >= 0x80;
}
bool is_tag_character(char c) { return is_sql_letter(c) || is_sql_digit(c); }

// The functions below return the length of what `text` starts with, or kNotClosed.

size_t length_while(std::string_view text, size_t from, bool (*belongs)(char)) {
  while (from < text.size() && belongs(text[from])) ++from;
  return from;
}

// Returns 0 unless `text` starts with one of the characters that DuckDB replaces with a space.
size_t unicode_space_length(std::string_view text) {
  if (text.starts_with("\xc2\xa0")) return 2;
  if (text.size() < 3 || static_cast<uint8_t>(text.front()) < 0xe2) return 0;
  const std::string_view character = text.substr(0, 3);
  const bool is_space = (character >= "\u2000" && character <= "\u200b") || character == "\u202f" ||
                        character == "\u205f" || character == "\u2060" || character == "\u3000" ||
                        character == "\ufeff";
  return is_space ? 3 : 0;
}

size_t name_length(std::string_view text, size_t from, bool (*belongs)(char)) {
  while (from < text.size() && belongs(text[from]) && unicode_space_length(text.substr(from)) == 0) ++from;
  return from;
}

size_t block_comment_length(std::string_view text) {
  size_t depth = 0;
  for (size_t at = 0; at + 1 < text.size(); ++at) {
    const std::string_view pair = text.substr(at, 2);
    if (pair != "/*" && pair != "*/") continue;
    depth = pair == "/*" ? depth + 1 : depth - 1;
    ++at;
    if (depth == 0) return at + 1;
  }
  return kNotClosed;
}

// Returns 0 if `text` starts with neither white space nor a comment.
size_t blank_length(std::string_view text) {
  if (text.starts_with("--")) return std::min(text.find_first_of("\r\n"), text.size());
  if (text.starts_with("/*")) return block_comment_length(text);
  return std::string_view(" \t\r\n\f\v").contains(text.front()) ? 1 : unicode_space_length(text);
}

// The quote is at `opening`. Backslashes escape only in a string with the prefix E.
size_t quoted_length(std::string_view text, size_t opening) {
  const char quote = text[opening];
  for (size_t at = opening + 1; at < text.size(); ++at) {
    const bool doubled = text[at] == quote && at + 1 < text.size() && text[at + 1] == quote;
    if (doubled || (opening > 0 && text[at] == '\\')) {
      ++at;
    } else if (text[at] == quote) {
      return at + 1;
    }
  }
  return kNotClosed;
}

size_t number_length(std::string_view text) {
  const auto is_part = [](char c) { return is_sql_digit(c) || c == '_'; };
  size_t end = length_while(text, 0, is_part);
  if (text.substr(end).starts_with('.')) end = length_while(text, end + 1, is_part);
  if (end == text.size() || (text[end] != 'e' && text[end] != 'E')) return end;
  const std::string_view power = text.substr(end + 1);
  const size_t digits = end + (power.starts_with('-') || power.starts_with('+') ? 2 : 1);
  return digits < text.size() && is_sql_digit(text[digits]) ? length_while(text, digits, is_sql_digit) : end;
}

std::pair<Lexeme::Kind, size_t> first_lexeme(std::string_view text) {
  using enum Lexeme::Kind;
  const char first = text.front();
  const char second = text.size() > 1 ? text[1] : ' ';
  if (first == '\'') return {kString, quoted_length(text, 0)};
  if ((first == 'e' || first == 'E') && second == '\'') return {kString, quoted_length(text, 1)};
  if (first == '"' || first == '`') return {kQuotedName, quoted_length(text, 0)};
  if (is_sql_digit(first) || (first == '.' && is_sql_digit(second))) return {kNumber, number_length(text)};
  if (is_sql_letter(first))
    return {kWord, name_length(text, 0, [](char c) { return is_tag_character(c) || c == '$'; })};
  if (first == '?') return {kParameter, length_while(text, 1, is_sql_digit)};
  if (first != '$') return {kSymbol, 1};
  const size_t tag = name_length(text, 1, is_tag_character);
  if (is_sql_digit(second) || !text.substr(tag).starts_with('$')) return {kParameter, tag};
  const size_t closing = text.find(text.substr(0, tag + 1), tag + 1);
  return {kString, closing == kNotClosed ? kNotClosed : closing + tag + 1};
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
    size_t length = blank_length(text);
    if (length == 0) {
      const auto [kind, found] = first_lexeme(text);
      length = found;
      cursor.lexemes_.push_back({kind, text.substr(0, length)});
    }
    if (length == kNotClosed) return std::nullopt;
    text.remove_prefix(length);
  }
  while (!cursor.lexemes_.empty() && cursor.lexemes_.back().text == ";") cursor.lexemes_.pop_back();
  if (!is_one_balanced_statement(cursor.lexemes_)) return std::nullopt;
  return cursor;
}

}  // namespace strom::sql
