// The tokens of a statement in PostgreSQL's dialect. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "pgwire/messages.h"

namespace strom::sql::postgres {

// Parentheses, brackets and expressions nest at most this deep.
inline constexpr size_t kMaxNesting = 200;

struct Token {
  enum class Kind : uint8_t { kWord, kQuotedName, kString, kNumber, kParameter, kSymbol, kEnd };
  Kind kind = Kind::kEnd;
  // Words are in lower case, and names and strings have no quotes or escapes. A symbol is a whole operator.
  std::string text = {};
  std::string_view written = {};  // It points into the statement.
  size_t closing = 0;             // The index of the token that closes this bracket, or of the end.

  bool is_name() const { return kind == Kind::kWord || kind == Kind::kQuotedName; }
  bool is(std::string_view word) const {
    return (kind == Kind::kWord || kind == Kind::kSymbol) && text == word;
  }
  // `words` are separated by single spaces.
  bool is_any_of(std::string_view words) const;
};

bool lists_word(std::string_view words, std::string_view word);

// The last token is kEnd. Comments and final semicolons are left out. After a failure, only kEnd is returned.
std::vector<Token> tokenize(std::string_view statement, std::optional<pgwire::Diagnostic>& failure);

}  // namespace strom::sql::postgres
