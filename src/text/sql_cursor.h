// SqlCursor: the lexemes of one SQL statement, and a parser's position in them.
// Pure; any thread. All errors are kInvalidConfig.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "text/sql_lexer.h"

namespace strom::text {

class SqlCursor {
 public:
  // Words in upper case or symbols, separated by spaces, such as "IF NOT EXISTS".
  using Phrase = std::string_view;

  // Drops comments and final semicolons. Nullopt if a string, comment or bracket is not closed, or if there
  // are several statements. `text` outlives the cursor. Text with more than `max_lexemes` is cut there,
  // unchecked.
  static std::optional<SqlCursor> open(std::string_view text, size_t max_lexemes = SIZE_MAX);

  const Lexeme& peek(size_t ahead = 0) const;
  bool at_end() const { return next_ == lexemes_.size(); }
  size_t position() const { return next_; }
  void go_to(size_t position) { next_ = position; }
  // Returns the text from the lexeme at `begin` up to the current one, without surrounding comments.
  std::string_view text_since(size_t begin) const;

  bool next_is(Phrase phrase) const { return matched_length(phrase) > 0; }
  bool next_is_any(std::initializer_list<Phrase> phrases) const;
  bool take(Phrase phrase);
  Status expect(Phrase phrase);
  Status expect_end() const;
  // Skips one lexeme, or an opening bracket and everything up to its closing one.
  void skip();
  // Skips up to the first of `stops` outside brackets, a closing bracket or the end, and returns that text. A
  // word after a dot or AS, and the FROM of IS DISTINCT FROM, start no clause and are skipped.
  std::string_view take_until(std::initializer_list<Phrase> stops);

  // Takes a word, a quoted name or a string, and returns it without quotes.
  Result<std::string> name();
  // Takes names that are separated by dots.
  Result<std::vector<std::string>> dotted_name();
  // Takes comma-separated names in parentheses.
  Result<std::vector<std::string>> name_list();
  Result<std::string> string();
  Result<int32_t> integer();

  // Returns "expected WHAT, found …".
  Error unexpected(std::string_view what) const;

 private:
  size_t matched_length(Phrase phrase) const;
  bool continues_expression() const;

  std::vector<Lexeme> lexemes_;
  size_t next_ = 0;
};

}  // namespace strom::text
