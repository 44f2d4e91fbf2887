// Splits SQL text as DuckDB does, but needs no DuckDB and accepts unfinished text. Pure; any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace strom::text {

struct Lexeme {
  enum class Kind : uint8_t { kWord, kQuotedName, kString, kNumber, kParameter, kSymbol, kComment, kEnd };
  Kind kind = Kind::kEnd;
  std::string_view text;  // It points into the input and includes any quotes. A symbol is one character.
  bool open = false;      // The input ends before the closing quote or the end of the block comment.

  bool is_name() const { return kind == Kind::kWord || kind == Kind::kQuotedName; }
  // Whether this is one of the keywords or symbols, which are in lower case and separated by spaces.
  bool is_any_of(std::string_view words) const;
  // Returns the text without quotes. A string with the prefix E is returned as written.
  std::string unquoted() const;
};

// Removes white space and one lexeme from the start of `text`.
Lexeme take_lexeme(std::string_view& text);

// Splits input of the shell, where a name such as `sales.2024` needs no quotes: digits start a word, and
// every dot is a symbol.
std::vector<Lexeme> shell_lexemes(std::string_view text);

}  // namespace strom::text
