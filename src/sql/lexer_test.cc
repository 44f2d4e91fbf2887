#include <cstdlib>
#include <random>

#include <gtest/gtest.h>

#include "sql/duckdb_session.h"
#include "text/sql_cursor.h"

namespace strom::sql {
namespace {

// Returns lexemes and comments with misleading contents. The last one may be open.
std::string random_sql(std::mt19937_64& random) {
  const auto pick = [&](std::initializer_list<const char*> all) -> std::string {
    return all.begin()[random() % all.size()];
  };
  const auto content = [&] {
    return pick({"", ";", "''", "\"\"", "--", "é", "\\\\", " /* x */ ", " $ ", "(", "a b"});
  };
  std::string text;
  for (uint64_t left = random() % 12; left > 0; --left) {
    const std::string form =
        pick({"'{}'", "'{}\\'", "E'\\'{}'", "\"n{}\"", "$${}$$", "$t$ $$ {}$t$", "/* '{} */", "-- '{}\n",
              "Select", "größe", "t$lake", "_a1.b", "1_000", "1.5e-3", ".5", "[x]"});
    text += fmt::format(fmt::runtime(form), content() + content());
    text += pick({" ", "\t", ",\r\n", ";", "(", ")", "/**/"});
  }
  return text + pick({"", "", "", "'a;", "\"a;", "$t$;$$", "/* /* */;"});
}

TEST(LexerTest, SplitsRandomTextAsDuckdbDoes) {
  const auto duckdb = DuckdbSession::create().value();
  const char* seed = std::getenv("STROM_SEED");
  std::mt19937_64 random(seed != nullptr ? std::strtoull(seed, nullptr, 10) : 1);
  for (int round = 0; round < 3000; ++round) {
    const std::string text = random_sql(random);
    bool unterminated = false;
    const SqlTokens tokens = duckdb->tokenize(text, &unterminated).value();
    std::vector<std::string_view> expected;
    for (const SqlToken& token : tokens) expected.push_back(token.text);
    std::vector<std::string_view> found;
    bool open = false;
    for (std::string_view rest = text; !rest.empty();) {
      const text::Lexeme next = text::take_lexeme(rest);
      open = next.open;
      if (next.kind != text::Lexeme::Kind::kComment && next.kind != text::Lexeme::Kind::kEnd)
        found.push_back(next.text);
    }
    ASSERT_EQ(found, expected) << text;
    ASSERT_EQ(open, unterminated) << text;
    for (const std::string& quoted : {string_literal(text), quoted_name(text)})
      ASSERT_EQ(text::shell_lexemes(quoted).at(0).unquoted(), text);
  }
}

TEST(LexerTest, ShellNamesMayStartWithDigitsOrBeUnfinished) {
  std::string parts;
  for (const text::Lexeme& lexeme : text::shell_lexemes(R"(1.2024_q1 $a$b$a$ "x"")"))
    parts += lexeme.unquoted() + '|';
  EXPECT_EQ(parts, "1|.|2024_q1|b|x\"|");
}

}  // namespace
}  // namespace strom::sql
