#include "sql/postgres/tokens.h"

#include <charconv>

#include "base/display_text.h"
#include "base/strings.h"
#include "text/sql_lexer.h"

namespace strom::sql::postgres {

namespace {

constexpr std::string_view kOperatorCharacters = "+-*/<>=~!@#%^&|?";

// Removes at most `count` digits of the base.
std::optional<uint32_t> take_code(std::string_view& rest, size_t count, int base) {
  const std::string_view digits = rest.substr(0, count);
  uint32_t code = 0;
  const auto [end, error] = std::from_chars(digits.begin(), digits.end(), code, base);
  if (error != std::errc()) return std::nullopt;
  rest.remove_prefix(static_cast<size_t>(end - digits.begin()));
  return code;
}

// `rest` is what stands between the quotes of E'…'.
std::string without_escapes(std::string_view rest) {
  constexpr std::string_view kLetters = "bfnrt";
  std::string plain;
  while (!rest.empty()) {
    const char first = rest.front();
    rest.remove_prefix(1);
    if ((first != '\\' && first != '\'') || rest.empty()) {
      plain += first;
    } else if (const auto octal = take_code(rest, 3, 8)) {
      plain += static_cast<char>(*octal);
    } else {
      const char kind = rest.front();
      rest.remove_prefix(1);
      auto code = take_code(rest, kind == 'x' ? 2 : kind == 'u' ? 4 : kind == 'U' ? 8 : 0, 16);
      if (code && *code >> 10 == 0xd800 >> 10 && rest.starts_with("\\u")) {
        rest.remove_prefix(2);
        code = 0x10000 + ((*code & 0x3ff) << 10) + (take_code(rest, 4, 16).value_or(0) & 0x3ff);
      }
      if (!code) {
        plain += kLetters.contains(kind) ? "\b\f\n\r\t"[kLetters.find(kind)] : kind;
      } else if (kind == 'x') {
        plain += static_cast<char>(*code);
      } else {
        append_utf8(plain, *code > 0x10ffff ? 0 : *code);
      }
    }
  }
  return plain;
}

// An operator ends before a comment, and ends in + or - only if it has a character that SQL does not use.
size_t symbol_length(std::string_view rest) {
  if (rest.starts_with("::") || rest.starts_with(":=")) return 2;
  if (!kOperatorCharacters.contains(rest.front())) return 1;
  size_t length = 1;
  const auto starts_comment = [](std::string_view pair) {
    return text::take_lexeme(pair).kind == text::Lexeme::Kind::kComment;
  };
  while (length < rest.size() && length < 8 && kOperatorCharacters.contains(rest[length]) &&
         !starts_comment(rest.substr(length, 2)))
    ++length;
  if (rest.substr(0, length).find_first_of("~!@#%^&|?") != std::string_view::npos) return length;
  while (length > 1 && (rest[length - 1] == '+' || rest[length - 1] == '-')) --length;
  return length;
}

// `rest` starts with the lexeme.
Token token_of(const text::Lexeme& lexeme, std::string_view rest) {
  using Kind = text::Lexeme::Kind;
  const std::string_view written = lexeme.text;
  if (lexeme.kind == Kind::kWord) return {Token::Kind::kWord, to_lower(written), written};
  if (lexeme.kind == Kind::kQuotedName) return {Token::Kind::kQuotedName, lexeme.unquoted(), written};
  if (lexeme.kind == Kind::kNumber) return {Token::Kind::kNumber, std::string(written), written};
  if (lexeme.kind == Kind::kParameter && written.front() == '$')
    return {Token::Kind::kParameter, std::string(written.substr(1)), written};
  if (lexeme.kind == Kind::kString) {
    const bool has_escapes = ascii_lower(written.front()) == 'e';
    return {Token::Kind::kString,
            has_escapes ? without_escapes(written.substr(2, written.size() - 3)) : lexeme.unquoted(),
            written};
  }
  const std::string_view symbol = rest.substr(0, symbol_length(rest));
  return {Token::Kind::kSymbol, std::string(symbol == "!=" ? "<>" : symbol), symbol};
}

// Two strings with a line break between them are one.
bool continues(const Token& before, const Token& next) {
  return before.kind == Token::Kind::kString && next.kind == Token::Kind::kString &&
         std::string_view(before.written.end(), next.written.begin()).contains('\n');
}

std::optional<pgwire::Diagnostic> match_brackets(std::vector<Token>& tokens) {
  std::vector<size_t> open;
  for (size_t i = 0; i < tokens.size(); ++i) {
    tokens[i].closing = tokens.size() - 1;
    if (tokens[i].kind != Token::Kind::kSymbol) continue;
    if (tokens[i].is_any_of("( [ {")) {
      open.push_back(i);
    } else if (tokens[i].is_any_of(") ] }") && !open.empty()) {
      tokens[open.back()].closing = i;
      open.pop_back();
    }
    if (open.size() > kMaxNesting)
      return pgwire::Diagnostic{"54001",
                                fmt::format("parentheses are nested more than {} deep", kMaxNesting)};
  }
  return std::nullopt;
}

}  // namespace

bool lists_word(std::string_view words, std::string_view word) {
  if (word.empty() || word.contains(' ')) return false;
  for (size_t at = words.find(word); at != std::string_view::npos; at = words.find(word, at + 1)) {
    const size_t end = at + word.size();
    if ((at == 0 || words[at - 1] == ' ') && (end == words.size() || words[end] == ' ')) return true;
  }
  return false;
}

bool Token::is_any_of(std::string_view words) const {
  return (kind == Kind::kWord || kind == Kind::kSymbol) && lists_word(words, text);
}

std::vector<Token> tokenize(std::string_view statement, std::optional<pgwire::Diagnostic>& failure) {
  std::vector<Token> tokens;
  for (std::string_view rest = statement; !failure;) {
    const text::Lexeme lexeme = text::take_lexeme(rest);
    if (lexeme.kind == text::Lexeme::Kind::kEnd) break;
    if (lexeme.open)
      failure = {"42601",
                 fmt::format("unterminated quotes or comment at or near \"{}\"", excerpt(lexeme.text))};
    if (failure || lexeme.kind == text::Lexeme::Kind::kComment) continue;
    Token token = token_of(lexeme, {lexeme.text.begin(), statement.end()});
    rest = {token.written.end(), statement.end()};
    if (!is_utf8(token.text) || token.text.contains('\0'))
      failure = {"22021", "invalid byte sequence for encoding \"UTF8\""};
    if (token.kind == Token::Kind::kQuotedName && token.text.empty())
      failure = {"42601", "zero-length delimited identifier"};
    if (!tokens.empty() && continues(tokens.back(), token)) {
      tokens.back().text += token.text;
      tokens.back().written = {tokens.back().written.begin(), token.written.end()};
    } else {
      tokens.push_back(std::move(token));
    }
  }
  while (!tokens.empty() && tokens.back().is(";")) tokens.pop_back();
  tokens.push_back({Token::Kind::kEnd, "", statement.substr(statement.size())});
  if (!failure) failure = match_brackets(tokens);
  if (failure) tokens.erase(tokens.begin(), tokens.end() - 1);
  return tokens;
}

}  // namespace strom::sql::postgres
