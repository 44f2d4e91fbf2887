// A logged statement casts doubt on exactly the tables whose rows it may have changed, however it is spelled.
#include "ingest/mysql/statement.h"

#include <random>

#include <gtest/gtest.h>

namespace strom::ingest::mysql {
namespace {

// A table is marked with - if it was truncated, with ~ if it was swapped, and with < if it was only read.
std::string doubted_by(std::string_view sql, uint64_t mode = 0) {
  using enum Statement::Kind;
  const Statement statement = classify_statement(sql, {"d", mode});
  if (statement.kind == kUnknown || (statement.kind == kWrites && !statement.write)) return "all";
  if (statement.kind == kDropsDatabase) return statement.tables.at(0).to_string();
  std::string names;
  const auto add = [&](const std::string& text) { names += (names.empty() ? "" : " ") + text; };
  for (const auto& [name, doubt] : statement.doubts) {
    add((doubt.kind == Doubt::Kind::kTruncated ? "-"
         : doubt.kind == Doubt::Kind::kSwapped ? "~"
                                               : "") +
        name.to_string());
  }
  for (const ColumnRename& rename : statement.renames) add(rename.from + ">" + rename.to);
  if (statement.kind != kWrites) return names;
  for (const SourceName& name : statement.write->written) add(name.to_string());
  for (const SourceName& name : statement.write->read) add("<" + name.to_string());
  return names;
}

constexpr std::pair<std::string_view, std::string_view> kStatements[] = {
    {"truncate t", "-d.t"},
    {"TRUNCATE TABLE `a``b` . table", "-a`b.table"},
    {"SET STATEMENT max_statement_time = 1 FOR TRUNCATE t", "-d.t"},
    {"/*!40000 DROP TABLE IF EXISTS a, e.b */", "~d.a ~e.b"},
    {"DROP /*!40005 TEMPORARY */ TABLE t", ""},
    {"DROP SCHEMA IF EXISTS e", "e."},
    {"RENAME TABLE a TO b, c WAIT 1 TO a", "~d.a ~d.b ~d.c"},
    {"CREATE OR REPLACE TABLE t (a INT, b INT)", "~d.t"},
    {"CREATE TABLE u SELECT f()", "all"},
    {"CREATE VIEW v AS SELECT 1", ""},
    {"ALTER USER u IDENTIFIED BY 'x'", ""},
    {"ALTER TABLE t ADD c DECIMAL(4, 2) DEFAULT NULL COMMENT 'it\\'s, DROP c', ADD KEY (a, b), LOCK = NONE",
     ""},
    {"ALTER TABLE t ADD (a INT DEFAULT NULL, b INT DEFAULT 1)", "d.t"},
    {"ALTER TABLE t DROP c, ADD c INT", "d.t"},
    {"ALTER TABLE t DROP `key`", "d.t"},
    {"ALTER TABLE t DROP KEY k, ALTER c SET DEFAULT 1, ENGINE = InnoDB", ""},
    {"ALTER TABLE t CHANGE a b INT, CHANGE b a INT", "d.t a>b b>a"},
    {"ALTER TABLE t COMMENT 'x' ENGINE BLACKHOLE", "d.t"},
    {"ALTER IGNORE TABLE t ADD UNIQUE (c)", "d.t"},
    {"ALTER TABLE u DROP c, RENAME TO t", "d.u ~d.u ~d.t"},
    {"ALTER TABLE u EXCHANGE PARTITION p WITH TABLE t", "-d.u d.u -d.t d.t"},
    {"ALTER TABLE t REBUILD PARTITION p, q", ""},
    {"ALTER TABLE t REORGANIZE PARTITION p, q INTO (PARTITION r VALUES IN (1))", "-d.t"},
    {"ALTER TABLE t IMPORT TABLESPACE", "d.t"},
    {"INSERT INTO mysql.heartbeat (id) VALUES (1)", ""},
    {"UPDATE mysql.heartbeat, t SET c = 1", "d.t mysql.heartbeat"},
    {"ANALYZE DELETE FROM u", "all"},
    {"CREATE TABLE IF NOT EXISTS t (a INT)", ""},
    {"ALTER TABLE t TRUNCATE PARTITION p, q", "-d.t"},
    {"ALTER TABLE t CONVERT PARTITION p TO TABLE u", "-d.t ~d.u"},
    {"ALTER TABLE t RENAME COLUMN a TO `to`", "d.t a>to"},
    {"ALTER TABLE t MODIFY v VARCHAR(20) CHARACTER SET 'binary'", "d.t"},
    {"ALTER TABLE t MODIFY id INT AUTO_INCREMENT", "d.t"},
    {"ALTER TABLE t MODIFY e ENUM('A')", "d.t"},
    {"ALTER TABLE t ADD CONSTRAINT c PRIMARY KEY (a)", "d.t"},
    {"REPLACE INTO p.sums (a, b) SELECT COUNT(*), LOWER(CONV(BIT_XOR(CAST(CRC32(v) AS UNSIGNED)), 10, 16)) "
     "FROM e.u FORCE INDEX (`PRIMARY`) WHERE ((id >= 1)) AND (id < 9) ORDER BY a, b",
     "p.sums <e.u"},
    {"INSERT t VALUES (1), (2) ON DUPLICATE KEY UPDATE a = VALUES(a), b = (SELECT 1 FROM u)", "d.t <d.u"},
    {"UPDATE IGNORE (a, b x) JOIN c USE INDEX FOR ORDER BY (i) ON @set, e.f SET v = 1, w = 2",
     "d.a d.b d.c e.f"},
    {"DELETE x FROM t x, (SELECT a, b FROM u) y, w", "d.t d.u d.w"},
    {"DELETE FROM a USING t a", "all"},
    {"UPDATE t SET v = f(1)", "all"},
    {"UPDATE t SET v = e.abs(1)", "all"},
    {"UPDATE t SET v = TRIM('x' FROM f(1))", "all"},
    {"SELECT f()", "all"},
};

TEST(BinlogStatement, DoubtsTheSameTablesWithAnyComments) {
  constexpr std::string_view kBlanks[] = {" ", "\r\n\t", "/* , DROP x */", " -- TO y\n", "#`\n"};
  std::mt19937 random(3);
  for (const auto& [sql, expected] : kStatements) {
    EXPECT_EQ(doubted_by(sql), expected) << sql;
    for (int round = 0; round < 20; ++round) {
      std::string spelled;
      for (const char& c : sql)
        spelled += c == ' ' ? kBlanks[random() % std::size(kBlanks)] : std::string_view(&c, 1);
      EXPECT_EQ(doubted_by(spelled), expected) << spelled;
    }
  }
}

TEST(BinlogStatement, FollowsTheSqlMode) {
  EXPECT_EQ(doubted_by(R"(ALTER TABLE t COMMENT '\', DROP c)", SqlMode::kNoBackslashEscapes), "d.t");
  EXPECT_EQ(doubted_by(R"(DROP TABLE "a\", "b")", SqlMode::kAnsiQuotes), R"(~d.a\ ~d.b)");
}

TEST(BinlogStatement, RecognizesAColumnThatIsOnlyRestated) {
  const auto restates = [](const std::string& definition, const std::string& declared) {
    const CatalogColumn column{{"c"}, declared};
    return classify_statement("ALTER TABLE t MODIFY c " + definition, {"d"}).restated.at(0).matches(column);
  };
  EXPECT_TRUE(restates("integer UNSIGNED NOT NULL DEFAULT 1 COMMENT 'x'", "int(10) unsigned"));
  EXPECT_TRUE(restates("NUMERIC(5, 2) NOT NULL", "decimal(5,2)"));
  EXPECT_FALSE(restates("NUMERIC(5, 1) NOT NULL", "decimal(5,2)"));
  EXPECT_FALSE(restates("INT NOT NULL", "int unsigned"));
  EXPECT_FALSE(restates("INT", "int"));
}

}  // namespace

}  // namespace strom::ingest::mysql
