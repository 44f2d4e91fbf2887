// Checks what the parser takes from each statement, what it refuses, and the queries that it leads to.
#include "sql/write/write_statement.h"

#include <random>

#include <arrow/api.h>
#include <gtest/gtest.h>

#include "sql/write/decoded_size.h"
#include "sql/write/table_definition.h"
#include "sql/write/write_queries.h"

namespace strom::sql {
namespace {

Result<StatementBody> parsed(std::string_view text) {
  std::optional<text::SqlCursor> in = text::SqlCursor::open(text);
  const std::optional<StatementHead> head = in ? parse_head(*in) : std::nullopt;
  if (!head) return Error{ErrorCode::kUnsupportedVersion, "left to DuckDB"};
  return parse_body(*head, *in);
}

std::string refusal_of(std::string_view text) {
  const auto body = parsed(text);
  return body.ok() ? "accepted" : body.error().message;
}

model::TableInfo table_of(std::string_view create) {
  const auto descriptor = table_descriptor(std::get<CreateTableStatement>(parsed(create).value()));
  return provisional_table({"db", "t"}, descriptor.value()).value();
}

TEST(WriteStatement, LeavesOtherStatementsToDuckdb) {
  for (const char* text :
       {"", "SELECT 1", "WITH a AS (SELECT 1) SELECT (1) update", "CREATE TEMP TABLE t (a INT)",
        "COPY t TO 'f'", "COPY (FROM t) TO 'f'", "DROP VIEW v", "EXPLAIN (FROM t)", "DELETE FROM t WHERE (a",
        "DELETE FROM t /* ", "DELETE FROM t WHERE a = ' ", "DELETE FROM t WHERE a) OR (true",
        "DELETE FROM t; DROP TABLE u"})
    EXPECT_EQ(refusal_of(text), "left to DuckDB") << text;
}

TEST(WriteStatement, RefusesWhatWouldBeIgnored) {
  const std::vector<std::pair<const char*, const char*>> cases{
      {"MERGE INTO t USING u ON true WHEN MATCHED THEN DELETE", "MERGE"},
      {"INSERT OR IGNORE INTO t VALUES (1)", "OR IGNORE"},
      {"INSERT INTO t VALUES (1) ON CONFLICT DO NOTHING", "ON CONFLICT"},
      {"INSERT INTO t FROM u ON CONFLICT (k) DO UPDATE SET a = 1", "ON CONFLICT"},
      {"INSERT INTO t VALUES (1), (1, 2)", "differ in length"},
      {"INSERT INTO t WITH a AS (SELECT 1) DELETE FROM u", "expected a query"},
      {"CREATE TABLE t AS COPY u TO 'f'", "expected a query"},
      {"UPDATE t SET a = 1 RETURNING *", "RETURNING"},
      {"UPDATE t SET s.x = 1", "without a table or a field"},
      {"UPDATE t SET (a, b) = (1, 2, 3)", "2 columns, but 3 values"},
      {"DELETE FROM t WHERE", "expected a condition"},
      {"DELETE FROM t LIMIT", "expected an alias"},
      {"DELETE FROM t WHERE\u2028flag", "expected an alias"},
      {"DELETE FROM t AS x\u2028WHERE\u2028flag", "expected an alias"},
      {"DELETE FROM t AS WHERE", "expected an alias"},
      {"UPDATE t SET a = (SELECT 1) + UNNEST(b)", "unnest returns several"},
      {"UPDATE t SET (a, b) = (1, c.\"unlist\"())", "unlist returns several"},
      {"ALTER TABLE t ADD PARTITION (a = 1, day = current_date)", "a partition's value"},
      {"COPY t FROM 'part-*.csv'", "add (HEADER)"},
      {"DELETE FROM t WHERE a LIMIT 1", "expected the end"},
      {"DELETE FROM t USING u UNION FROM v", "expected the end"},
      {"PREPARE p AS DELETE FROM t", "PREPARE"},
      {"CREATE TABLE t (a INT UNIQUE)", "UNIQUE"},
      {"CREATE TABLE t (a INT, CONSTRAINT c CHECK (a > 0))", "CHECK"},
      {"CREATE TABLE t (a INT REFERENCES u (a))", "REFERENCES"},
      {"CREATE TABLE t (a INT DEFAULT 1)", "DEFAULT"},
      {"CREATE TABLE t (a INT, b AS (a + 1))", "generated"},
      {"CREATE TABLE t (a TEXT COLLATE NOCASE)", "COLLATE"},
      {"CREATE TABLE t (a INT PRIMARY KEY, b INT PRIMARY KEY)", "duplicate PRIMARY KEY"},
      {"CREATE TABLE t (a DATE) PARTITIONED BY (bucket(a))", "one of year(c)"},
      {"CREATE TABLE t (a BIT)", "a type that Strom can store"},
      {"CREATE TABLE t (a INT) SORTED BY (a)", "SORTED"},
      {"CREATE TABLE t (a INT) WITH (x = 1, 'x' = 2)", "duplicate key"},
      {"CREATE UNIQUE INDEX i ON t (a)", "UNIQUE indexes"},
      {"CREATE INDEX i ON t (lower(a))", "only plain columns"},
      {"CREATE INDEX i ON t ((a + 1))", "only plain columns"},
      {"CREATE INDEX i ON t (a COLLATE NOCASE)", "only plain columns"},
      {"CREATE INDEX i ON t ()", "a column"},
      {"CREATE INDEX i ON t USING gin (a)", "leave out USING"},
      {"CREATE INDEX i ON t (a) WHERE a > 0", "partial indexes"},
      {"CREATE INDEX i ON t (a) INCLUDE (b)", "INCLUDE"},
      {"CREATE INDEX d.i ON t (a)", "without a database"},
      {"DROP INDEX i, j", "expected the end"},
      {"CREATE TRIGGER g AFTER INSERT ON t", "triggers"},
      {"ALTER TABLE t RENAME TO u", "name and constraints"},
      {"ALTER TABLE t ALTER a TYPE BIGINT USING a + 1", "USING"},
      {"ALTER TABLE t ADD a INT DEFAULT 0", "DEFAULT"},
      {"DROP DATABASE d PURGE", "CASCADE PURGE"},
      {"UNDROP TABLE t ID -1", "the ID of a dropped table"},
      {"SHOW CREATE TABLE t LIMIT 1", "expected the end"},
      {"DROP TABLE t, u", "expected the end"},
      {"COPY t FROM 'f.csv' (IGNORE_ERRORS)", "IGNORE_ERRORS"},
      {"COPY t FROM 'f.json.gz'", "CSV and Parquet"},
  };
  for (const auto& [text, reason] : cases) EXPECT_TRUE(refusal_of(text).contains(reason)) << refusal_of(text);
}

TEST(WriteStatement, AcceptsWhatResemblesARefusal) {
  for (const char* text : {"UPDATE t SET a = (SELECT max(x) FROM unnest(b) u(x)), unnest = unnest",
                           "ALTER TABLE t ADD PARTITION (a = -1, b = true, c = 'x')",
                           "COPY t FROM 'part-*.csv' (HEADER false)", "COPY t FROM 'part-*.parquet'"})
    EXPECT_EQ(refusal_of(text), "accepted") << text;
}

TEST(WriteStatement, PurgeEndsADeleteUnlessItIsAnOperand) {
  const std::vector<std::tuple<const char*, const char*, bool>> cases{
      {"DELETE FROM t PURGE", "", true},
      {"DELETE FROM t x purge", "", true},
      {"DELETE FROM t WHERE a IN (1) /* c */ PURGE;", "a IN (1)", true},
      {"DELETE FROM t WHERE purge purge", "purge", true},
      {"DELETE FROM t WHERE a IS NULL PURGE", "a IS NULL", true},
      {"DELETE FROM t purge WHERE purge.a", "purge.a", false},
      {"DELETE FROM t PURGE WHERE t.a", "t.a", true},
      {"DELETE FROM t WHERE purge", "purge", false},
      {"DELETE FROM t WHERE a AND NOT purge", "a AND NOT purge", false},
      {"DELETE FROM t WHERE a = t.purge", "a = t.purge", false}};
  for (const auto& [text, condition, purge] : cases) {
    const auto change = std::get<ChangeStatement>(parsed(text).value());
    EXPECT_EQ(change.condition, condition) << text;
    EXPECT_EQ(change.purge, purge) << text;
  }
}

TEST(WriteStatement, UnicodeSpacesSeparateWords) {
  for (const char* space : {"\u00a0", "\u2000", "\u200b", "\u202f", "\u205f", "\u2060", "\u3000", "\ufeff"}) {
    const std::string text = fmt::format("DELETE{0}FROM{0}t{0}AS{0}x{0}WHERE{0}größe{0}", space);
    ASSERT_EQ(refusal_of(text), "accepted") << text;
    EXPECT_EQ(std::get<ChangeStatement>(parsed(text).value()).condition, "größe");
  }
}

TEST(WriteStatement, TheHeadNeedsOnlyTheFirstLexemes) {
  text::SqlCursor in = text::SqlCursor::open("INSERT INTO t VALUES (1, 2, 3)", 6).value();
  EXPECT_EQ(in.peek(6).kind, text::Lexeme::Kind::kEnd);
  EXPECT_EQ(parse_head(in).value().name, std::vector<std::string>{"t"});
}

TEST(WriteStatement, TakesBothDialectsTypes) {
  const model::TableInfo table = table_of(
      "CREATE TABLE t (a INT8, b DOUBLE PRECISION, c DECIMAL, d TIME, e TIMESTAMP(3) WITH LOCAL TIME ZONE, f "
      "BLOB[][], "
      "g MAP(TEXT, STRUCT(x FLOAT(53))), `h` ARRAY<ROW<y CHAR(2) NOT NULL>> NOT NULL)");
  std::vector<std::string> types;
  for (const model::Column& column : table.schema.columns()) types.push_back(column.type.to_string());
  EXPECT_EQ(types,
            (std::vector<std::string>{"BIGINT", "DOUBLE", "DECIMAL(18, 3)", "TIME(3)", "TIMESTAMP_LTZ(3)",
                                      "ARRAY<ARRAY<BYTES>>", "MAP<STRING, ROW<`x` DOUBLE>>",
                                      "ARRAY<ROW<`y` CHAR(2) NOT NULL>> NOT NULL"}));
  std::string deep = "CREATE TABLE t (a INT";
  for (int i = 0; i < 1000; ++i) deep += "[]";
  EXPECT_TRUE(refusal_of(deep + ")").contains("nested more than"));
}

TEST(WriteStatement, QueriesKeepParametersInOrder) {
  const model::TableInfo table = table_of("CREATE TABLE t (k INT PRIMARY KEY, s TEXT)");
  const auto insert =
      std::get<InsertStatement>(parsed("INSERT INTO t VALUES (-1_0, ?), (? + 1, 'x')").value());
  const WriteQuery values = values_query(insert, table, {0, 1}, QueryUse::kDescribe);
  EXPECT_EQ(values.text, "VALUES ('-10', NULL, NULL, CAST(? AS STRING)), (NULL, (? + 1), 'x', NULL)");
  EXPECT_EQ(values.targets, (std::vector<size_t>{0, 0, 1, 1}));
  const auto update =
      std::get<ChangeStatement>(parsed("UPDATE t x SET s = ? FROM f(?) WHERE ? -- c").value());
  EXPECT_EQ(
      change_query(update, WritePlan::make(table, WritePlan::Action::kUpdate, {1}).value(), QueryUse::kRun)
          .text,
      R"(SELECT "x"."k", ? FROM strom."db"."t" AS "x", f(?) WHERE (?) )"
      R"(QUALIFY row_number() OVER (PARTITION BY "x"."k") = 1)");
}

// Keywords and separators inside strings, names, comments and brackets must never end an expression.
TEST(WriteStatement, RandomExpressionsSurviveParsing) {
  const std::vector<std::string> atoms{"'where, )'",
                                       "E'\\' from'",
                                       "$q$ ' returning $q$",
                                       "\"from\"\",\"",
                                       "x.where",
                                       "(SELECT a, b FROM u WHERE c)",
                                       "[1, 2]",
                                       "{'a': 1, 'b': 2}",
                                       "1.e-3",
                                       "$1",
                                       "a IS NOT DISTINCT FROM b",
                                       "a /* /* , */ where */ + 1",
                                       "a -- from '\n + 1"};
  std::mt19937 random(64);
  const auto expression = [&] {
    std::string text = atoms[random() % atoms.size()];
    while (random() % 2 == 0) text += " || " + atoms[random() % atoms.size()];
    return text;
  };
  for (int round = 0; round < 500; ++round) {
    const std::vector<std::string> parts{expression(), expression(), expression(), expression()};
    const std::string text =
        fmt::format("update t set a={}, b = {} from f({}) where {};", parts[0], parts[1], parts[2], parts[3]);
    ASSERT_EQ(refusal_of(text), "accepted") << text;
    const auto update = std::get<ChangeStatement>(parsed(text).value());
    ASSERT_EQ(update.values.size(), 2U) << text;
    EXPECT_EQ(update.values[0].text, parts[0]);
    EXPECT_EQ(update.values[1].text, parts[1]);
    EXPECT_EQ(update.from, "f(" + parts[2] + ")");
    EXPECT_EQ(update.condition, parts[3]);
  }
}

TEST(DecodedSize, CountsWhatTheBuffersDoNotHold) {
  const auto fits = [](const std::shared_ptr<arrow::Array>& array, int64_t bytes) {
    const auto schema = arrow::schema({arrow::field("a", array->type())});
    return decodes_within(*arrow::RecordBatch::Make(schema, array->length(), arrow::ArrayVector{array}),
                          bytes);
  };
  const auto offsets = arrow::Buffer::FromVector(std::vector<int32_t>{0, INT32_MAX});
  const auto nulls = std::make_shared<arrow::NullArray>(INT32_MAX);
  EXPECT_FALSE(fits(std::make_shared<arrow::ListArray>(arrow::list(arrow::null()), 1, offsets, nulls),
                    kMaxDecodedRowBytes));
  const auto entry =
      arrow::MakeArrayFromScalar(arrow::StringScalar(std::string(10'000, 'x')), 1).ValueOrDie();
  const auto indices = arrow::MakeArrayFromScalar(arrow::Int32Scalar(0), 100).ValueOrDie();
  const auto repeated = arrow::DictionaryArray::FromArrays(indices, entry).ValueOrDie();
  EXPECT_FALSE(fits(repeated, 1'000'000));
  EXPECT_TRUE(fits(repeated->Slice(50), 1'000'000));
}

TEST(WritePlan, KeepsTheColumnsThatAreNotGiven) {
  using enum WritePlan::Action;
  const auto plan = [](std::string_view create) {
    return WritePlan::make(table_of(create), kUpdate, {1}).value();
  };
  const WritePlan nullable = plan("CREATE TABLE t (k INT PRIMARY KEY, a INT, b INT)");
  EXPECT_EQ(nullable.partial, (std::vector<std::string>{"k", "a"}));
  EXPECT_TRUE(nullable.copied.empty());
  const WritePlan strict = plan("CREATE TABLE t (k INT PRIMARY KEY, a INT NOT NULL, b INT)");
  EXPECT_TRUE(strict.partial.empty());
  EXPECT_EQ(strict.copied, std::vector<size_t>{2});
  model::TableInfo topic = table_of("CREATE TABLE t (a INT)");
  topic.options.topic.name = "t";
  EXPECT_TRUE(WritePlan::make(topic, kInsert, {0}).error().message.contains("Kafka topic"));
}

}  // namespace
}  // namespace strom::sql
