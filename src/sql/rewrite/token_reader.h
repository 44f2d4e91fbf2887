// TokenReader: random access to the tokens of a statement, with its matching brackets. Positions outside the
// statement hold nothing. Pure; any thread.
#pragma once

#include <initializer_list>
#include <optional>
#include <vector>

#include "sql/rewrite/outline.h"

namespace strom::sql {

class TokenReader {
 public:
  // The tokens outlive the reader.
  explicit TokenReader(const SqlTokens& tokens);

  bool balanced() const { return balanced_; }
  size_t nesting() const { return nesting_; }

  // The token in upper case. It is empty for a word after a dot, which is never a keyword.
  std::string_view word(size_t i) const;
  bool is(size_t i, std::initializer_list<std::string_view> words) const;
  bool is_kind(size_t i, SqlToken::Kind kind) const { return i < tokens_.size() && tokens_[i].kind == kind; }
  // Whether it is a word or a string, which DuckDB also accepts as a name.
  bool is_name(size_t i) const;
  std::string name(size_t i) const { return tokens_[i].name(); }
  // The name that starts here, which has no parts if there is none.
  WrittenName qualified_name(size_t i) const;

  bool opens(size_t i) const { return is(i, {"(", "[", "{"}); }
  // The position after this token or, if it opens a bracket, after the closing one.
  size_t after(size_t i) const { return opens(i) ? closing_[i] + 1 : i + 1; }
  TokenRange inside(size_t opening) const { return {opening + 1, closing_[opening]}; }

  bool starts_query(size_t i) const;
  // Whether the parenthesis holds a query rather than expressions or a join.
  bool holds_query(size_t opening) const;
  bool ends_from_clause(size_t i) const;
  // Whether the token is the alias, without AS, of a table before it.
  bool is_table_alias(size_t i) const;
  // Whether `AT (unit =>` starts here.
  bool starts_at_clause(size_t i) const;

 private:
  const SqlTokens& tokens_;
  std::vector<size_t> closing_;
  size_t nesting_ = 0;
  bool balanced_ = true;
};

}  // namespace strom::sql
