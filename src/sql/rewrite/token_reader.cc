#include "sql/rewrite/token_reader.h"

#include <algorithm>

namespace strom::sql {

TokenReader::TokenReader(const SqlTokens& tokens) : tokens_(tokens), closing_(tokens.size()) {
  std::vector<size_t> open;
  for (size_t i = 0; i < tokens.size() && balanced_; ++i) {
    if (opens(i)) {
      open.push_back(i);
      nesting_ = std::max(nesting_, open.size());
    } else if (is(i, {")", "]", "}"})) {
      balanced_ = !open.empty();
      if (!balanced_) break;
      closing_[open.back()] = i;
      open.pop_back();
    }
  }
  balanced_ = balanced_ && open.empty();
}

std::string_view TokenReader::word(size_t i) const {
  if (i >= tokens_.size() || (i > 0 && tokens_[i].is_word() && tokens_[i - 1].word == ".")) return {};
  return tokens_[i].word;
}

bool TokenReader::is(size_t i, std::initializer_list<std::string_view> words) const {
  return std::ranges::find(words, word(i)) != words.end();
}

bool TokenReader::is_name(size_t i) const {
  return i < tokens_.size() && (tokens_[i].is_word() || tokens_[i].kind == SqlToken::Kind::kString);
}

WrittenName TokenReader::qualified_name(size_t i) const {
  WrittenName written{{}, {i, i}};
  for (; is_name(i); i += 2) {
    written.parts.push_back(name(i));
    written.range.end = i + 1;
    if (word(i + 1) != ".") break;
  }
  return written;
}

bool TokenReader::starts_query(size_t i) const {
  if (word(i) == "VALUES") return word(i + 1) == "(";
  return is(i, {"SELECT", "FROM", "WITH", "TABLE", "PIVOT", "UNPIVOT", "PIVOT_WIDER", "PIVOT_LONGER", "SHOW",
                "DESCRIBE", "DESC", "SUMMARIZE"});
}

bool TokenReader::holds_query(size_t opening) const {
  if (word(opening) != "(") return false;
  if (word(opening + 1) != "(") return starts_query(opening + 1);
  return is(after(opening + 1), {"UNION", "INTERSECT", "EXCEPT", "ORDER", "LIMIT", "OFFSET"});
}

bool TokenReader::ends_from_clause(size_t i) const {
  const std::string_view here = word(i);
  if (here == "USING") return word(i + 1) != "(";
  if (here == "ON") return word(i + 1) == "CONFLICT";
  if (here == "WITH") return word(i + 1) != "TIME";
  if (here == "THEN") return is(i + 1, {"UPDATE", "INSERT", "DELETE"});
  return is(i, {"SELECT", "WHERE", "GROUP", "HAVING", "WINDOW", "QUALIFY", "ORDER", "LIMIT", "OFFSET",
                "FETCH", "UNION", "INTERSECT", "EXCEPT", "RETURNING", ";"});
}

bool TokenReader::is_table_alias(size_t i) const {
  if (is(i, {"APPROX", "EXACT"})) return word(i + 1) != "NEAREST";
  if (word(i) == "NEAREST") return word(i + 1) != "BY" && word(i + 2) != "BY";
  if (!is_kind(i, SqlToken::Kind::kKeyword)) return is_kind(i, SqlToken::Kind::kIdentifier);
  return !ends_from_clause(i) &&
         !is(i, {"ON", "USING", "AT", "JOIN", "LEFT", "RIGHT", "FULL", "INNER", "CROSS", "NATURAL", "ASOF",
                 "POSITIONAL", "SEMI", "ANTI", "PIVOT", "UNPIVOT", "TABLESAMPLE", "WHEN"});
}

bool TokenReader::starts_at_clause(size_t i) const {
  return word(i) == "AT" && word(i + 1) == "(" && is(i + 2, {"TIMESTAMP", "VERSION"}) && word(i + 3) == "=>";
}

}  // namespace strom::sql
