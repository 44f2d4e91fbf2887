#include "text/sql_lexer.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/strings.h"

namespace strom::text {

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

// Returns 0 unless `text` starts with white space.
size_t blank_length(std::string_view text) {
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
  if (text.starts_with("--")) return {kComment, std::min(text.find_first_of("\r\n"), text.size())};
  if (text.starts_with("/*")) return {kComment, block_comment_length(text)};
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

}  // namespace

bool Lexeme::is_any_of(std::string_view words) const {
  return (kind == Kind::kWord || kind == Kind::kSymbol) &&
         fmt::format(" {} ", words).contains(fmt::format(" {} ", to_lower(text)));
}

std::string Lexeme::unquoted() const {
  if ((kind != Kind::kQuotedName && kind != Kind::kString) || is_sql_letter(text.front()))
    return std::string(text);
  const char quote = text.front();
  const size_t quote_size = quote == '$' ? text.find('$', 1) + 1 : 1;
  const std::string_view inner = text.substr(quote_size, text.size() - (open ? 1 : 2) * quote_size);
  if (quote == '$') return std::string(inner);
  std::string plain;
  for (size_t at = 0; at < inner.size(); at += inner[at] == quote ? 2 : 1) plain += inner[at];
  return plain;
}

Lexeme take_lexeme(std::string_view& text) {
  while (!text.empty() && blank_length(text) > 0) text.remove_prefix(blank_length(text));
  if (text.empty()) return {};
  const auto [kind, length] = first_lexeme(text);
  const Lexeme lexeme{kind, text.substr(0, length), length == kNotClosed};
  text.remove_prefix(lexeme.text.size());
  return lexeme;
}

std::vector<Lexeme> shell_lexemes(std::string_view text) {
  using enum Lexeme::Kind;
  std::vector<Lexeme> lexemes;
  for (Lexeme next = take_lexeme(text); next.kind != kEnd; next = take_lexeme(text)) {
    if (next.kind == kNumber) {
      text = {next.text.begin(), text.end()};
      const size_t name = name_length(text, 0, is_tag_character);
      next = name > 0 ? Lexeme{kWord, text.substr(0, name)} : Lexeme{kSymbol, text.substr(0, 1)};
      text.remove_prefix(next.text.size());
    }
    lexemes.push_back(next);
  }
  return lexemes;
}

}  // namespace strom::text
