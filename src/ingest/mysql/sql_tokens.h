// The tokens of MySQL's SQL, and a cursor over them. The server has accepted the text, so nothing is
// validated. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace strom::ingest::mysql {

inline constexpr size_t kMaxSqlTokens = 500'000;

// The bits of sql_mode are the same in MySQL and MariaDB.
struct SqlMode {
  static constexpr uint64_t kAnsiQuotes = 1 << 2;
  static constexpr uint64_t kNoBackslashEscapes = 1 << 20;
};

struct SqlToken {
  std::string text;     // without quotes
  std::string keyword;  // the text in upper case; empty if it was quoted or follows a dot
};

// Returns at most kMaxSqlTokens. Comments are dropped, except for those that the server executes.
std::vector<SqlToken> tokenize(std::string_view sql, uint64_t sql_mode = 0);

// A pattern lists alternatives that consist of keywords, such as "IF EXISTS|IF NOT EXISTS".
class SqlCursor {
 public:
  explicit SqlCursor(std::span<const SqlToken> tokens) : rest_(tokens) {}

  bool empty() const { return rest_.empty(); }
  // Consumes the first alternative that comes next, and returns whether there was one.
  bool accept(std::string_view pattern);
  bool at(std::string_view pattern) const { return SqlCursor(*this).accept(pattern); }
  // Consumes everything up to the end of the first match, and returns whether there was one.
  bool skip_past(std::string_view pattern);
  bool contains(std::string_view pattern) const { return SqlCursor(*this).skip_past(pattern); }
  // Consumes a token and returns its text, which is empty at the end.
  std::string next();
  // Consumes the tokens up to the next comma outside parentheses, and that comma.
  SqlCursor next_clause();

 private:
  std::span<const SqlToken> rest_;
};

}  // namespace strom::ingest::mysql
