#include "ingest/mysql/sql_tokens.h"

#include <algorithm>
#include <cctype>

#include "base/strings.h"

namespace strom::ingest::mysql {
namespace {

bool is_word_byte(unsigned char c) { return c >= 0x80 || std::isalnum(c) != 0 || c == '_' || c == '$'; }
bool is_blank_byte(unsigned char c) { return c <= ' '; }

// Removes and returns the text before `separator`, and removes the separator too.
std::string_view cut_at(std::string_view& text, std::string_view separator) {
  const std::string_view head = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), head.size() + separator.size()));
  return head;
}

std::string cut_quoted(std::string_view& sql, bool backslash_escapes) {
  const char quote = sql[0];
  std::string text;
  size_t i = 1;
  for (; i < sql.size(); ++i) {
    const bool escape =
        i + 1 < sql.size() && (sql[i] == quote ? sql[i + 1] == quote : backslash_escapes && sql[i] == '\\');
    if (!escape && sql[i] == quote) break;
    if (escape) ++i;
    text += sql[i];
  }
  sql.remove_prefix(std::min(sql.size(), i + 1));
  return text;
}

}  // namespace

std::vector<SqlToken> tokenize(std::string_view sql, uint64_t sql_mode) {
  std::vector<SqlToken> tokens;
  bool in_executed_comment = false;
  while (!sql.empty() && tokens.size() < kMaxSqlTokens) {
    const char first = sql[0];
    if (is_blank_byte(first) || first == ';') {
      sql.remove_prefix(1);
    } else if (first == '#' || (sql.starts_with("--") && (sql.size() == 2 || is_blank_byte(sql[2])))) {
      cut_at(sql, "\n");
    } else if (sql.starts_with("/*!") || sql.starts_with("/*M!")) {
      // The server logs a comment for another version without its exclamation mark.
      cut_at(sql, "!");
      sql.remove_prefix(std::min(sql.size(), sql.find_first_not_of("0123456789")));
      in_executed_comment = true;
    } else if (in_executed_comment && sql.starts_with("*/")) {
      sql.remove_prefix(2);
      in_executed_comment = false;
    } else if (sql.starts_with("/*")) {
      sql.remove_prefix(2);
      cut_at(sql, "*/");
    } else if (first == '`' || first == '"' || first == '\'') {
      const bool name = first == '`' || (first == '"' && (sql_mode & SqlMode::kAnsiQuotes) != 0);
      tokens.push_back({.text = cut_quoted(sql, !name && (sql_mode & SqlMode::kNoBackslashEscapes) == 0)});
    } else {
      const size_t length = std::ranges::find_if_not(sql, is_word_byte) - sql.begin();
      const std::string_view text = sql.substr(0, std::max<size_t>(length, 1));
      const bool qualified = length > 0 && !tokens.empty() && tokens.back().keyword == ".";
      tokens.push_back({.text = std::string(text), .keyword = qualified ? "" : to_upper(text)});
      sql.remove_prefix(text.size());
    }
  }
  return tokens;
}

bool SqlCursor::accept(std::string_view pattern) {
  while (!pattern.empty()) {
    std::string_view words = cut_at(pattern, "|");
    for (size_t i = 0; i < rest_.size() && rest_[i].keyword == cut_at(words, " "); ++i) {
      if (!words.empty()) continue;
      rest_ = rest_.subspan(i + 1);
      return true;
    }
  }
  return false;
}

bool SqlCursor::skip_past(std::string_view pattern) {
  for (; !empty(); rest_ = rest_.subspan(1)) {
    if (accept(pattern)) return true;
  }
  return false;
}

std::string SqlCursor::next() {
  if (empty()) return {};
  const SqlToken& token = rest_.front();
  rest_ = rest_.subspan(1);
  return token.text;
}

SqlCursor SqlCursor::next_clause() {
  size_t end = 0;
  for (int depth = 0; end < rest_.size() && (depth > 0 || rest_[end].keyword != ","); ++end) {
    if (rest_[end].keyword == "(") ++depth;
    if (rest_[end].keyword == ")") --depth;
  }
  const SqlCursor clause(rest_.first(end));
  rest_ = rest_.subspan(std::min(rest_.size(), end + 1));
  return clause;
}

}  // namespace strom::ingest::mysql
