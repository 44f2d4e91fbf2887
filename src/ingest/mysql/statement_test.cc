// A logged statement stops exactly the tables whose rows it may have changed, however it is spelled.
#include "ingest/mysql/statement.h"

#include <random>

#include <gtest/gtest.h>

namespace strom::ingest::mysql {
namespace {

std::string stopped_by(std::string_view sql, uint64_t mode = SqlMode::kStrict) {
  const Statement statement = classify_statement(sql, {"d", mode});
  if (statement.kind == Statement::Kind::kBreaksAll) return "all";
  if (statement.reason.empty()) return "";
  std::string names;
  for (const SourceName& name : statement.tables) names += (names.empty() ? "" : " ") + name.to_string();
  return names;
}

constexpr std::pair<std::string_view, std::string_view> kStatements[] = {
    {"truncate t", "d.t"},
    {"TRUNCATE TABLE `a``b` . table", "a`b.table"},
    {"SET STATEMENT max_statement_time = 1 FOR TRUNCATE t", "d.t"},
    {"/*!40000 DROP TABLE IF EXISTS a, e.b */", "d.a e.b"},
    {"DROP /*!40005 TEMPORARY */ TABLE t", ""},
    {"DROP SCHEMA IF EXISTS e", "e."},
    {"RENAME TABLE a TO b, c WAIT 1 TO a", "d.a d.b d.c d.a"},
    {"CREATE OR REPLACE TABLE t (a INT, b INT)", "d.t"},
    {"CREATE TABLE u SELECT f()", "all"},
    {"CREATE VIEW v AS SELECT 1", ""},
    {"ALTER USER u IDENTIFIED BY 'x'", ""},
    {"ALTER TABLE t ADD c DECIMAL(4, 2) DEFAULT NULL COMMENT 'it\\'s, DROP c', ADD KEY (a, b), LOCK = NONE",
     ""},
    {"ALTER TABLE t ADD (a INT DEFAULT NULL, b INT DEFAULT 1)", "d.t"},
    {"ALTER TABLE t DROP c, ADD c INT", "d.t"},
    {"ALTER TABLE t DROP `key`", "d.t"},
    {"ALTER TABLE t DROP KEY k, CHANGE c C BIGINT, ALTER c SET DEFAULT 1, ENGINE = InnoDB", ""},
    {"ALTER TABLE t CHANGE a b INT, CHANGE b a INT", "d.t"},
    {"ALTER TABLE t COMMENT 'x' ENGINE BLACKHOLE", "d.t"},
    {"ALTER IGNORE TABLE t ADD UNIQUE (c)", "d.t"},
    {"ALTER TABLE u DROP c, RENAME TO t", "d.u d.t"},
    {"ALTER TABLE u EXCHANGE PARTITION p WITH TABLE t", "d.u d.t"},
    {"ALTER TABLE t REBUILD PARTITION p, q", ""},
    {"ALTER TABLE t REORGANIZE PARTITION p, q INTO (PARTITION r VALUES IN (1))", "d.t"},
    {"ALTER TABLE t IMPORT TABLESPACE", "d.t"},
    {"INSERT INTO mysql.heartbeat (id) VALUES (1)", ""},
    {"UPDATE mysql.heartbeat, t SET c = 1", "all"},
    {"ANALYZE DELETE FROM u", "all"},
    {"SELECT f()", "all"},
};

TEST(BinlogStatement, StopsTheSameTablesWithAnyComments) {
  constexpr std::string_view kBlanks[] = {" ", "\r\n\t", "/* , DROP x */", " -- TO y\n", "#`\n"};
  std::mt19937 random(3);
  for (const auto& [sql, expected] : kStatements) {
    EXPECT_EQ(stopped_by(sql), expected) << sql;
    for (int round = 0; round < 20; ++round) {
      std::string spelled;
      for (const char& c : sql)
        spelled += c == ' ' ? kBlanks[random() % std::size(kBlanks)] : std::string_view(&c, 1);
      EXPECT_EQ(stopped_by(spelled), expected) << spelled;
    }
  }
}

TEST(BinlogStatement, FollowsTheSqlMode) {
  EXPECT_EQ(stopped_by(R"(ALTER TABLE t COMMENT '\', DROP c)", SqlMode::kNoBackslashEscapes), "d.t");
  EXPECT_EQ(stopped_by(R"(DROP TABLE "a\", "b")", SqlMode::kAnsiQuotes), R"(d.a\ d.b)");
  EXPECT_EQ(stopped_by("ALTER TABLE t MODIFY c BIGINT", 0), "d.t");
}

}  // namespace

}  // namespace strom::ingest::mysql
