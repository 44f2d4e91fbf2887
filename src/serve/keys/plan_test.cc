// The recognizer and the planner, from the text of a query to its keys and rows. The process tests compare
// the results with DuckDB's.
#include "serve/keys/plan.h"

#include <numeric>
#include <random>

#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "serve/keys/sql_values.h"
#include "serve/postgres_parameter.h"

namespace strom::serve {
namespace {

using format::RowValue;
using format::Value;
using model::DataType;
using testing::HasSubstr;

constexpr SqlDialect kDuck = SqlDialect::kDuckdb;
constexpr SqlDialect kPg = SqlDialect::kPostgres;

model::TableInfo table_with_key(DataType key) {
  model::TableInfo table{.path = {"shop", "orders"}, .bucket_keys = {"id"}};
  table.schema = *model::SchemaBuilder()
                      .column("id", std::move(key))
                      .column("Note", DataType::string())
                      .column("paid", DataType::boolean())
                      .primary_key({"id"})
                      .build();
  return table;
}

struct KeyCase {
  std::string sql;
  model::TableInfo table = table_with_key(DataType::integer());
  KeyQueryContext context = {};
  std::vector<KeyParameter> parameters = {};
  std::vector<RowValue> rows = {};  // what the servers return
};

struct KeyOutcome {
  KeyPlan plan;
  std::vector<RowValue> keys;
  std::vector<RowValue> rows;
};

Result<KeyOutcome> outcome_of(const KeyCase& query) {
  const KeyStatement statement = STROM_TRY(parse_key_statement(query.sql, query.context.dialect));
  STROM_TRY(table_of(statement, query.context));
  KeyPlan plan = STROM_TRY(plan_keys(statement, query.table, query.context.dialect));
  BoundKeyPlan bound = STROM_TRY(bind_keys(statement, plan, query.table, {query.context, query.parameters}));
  std::vector<RowValue> rows = query.rows;
  STROM_TRY(finish_rows(statement, plan, query.table, bound, rows));
  return KeyOutcome{std::move(plan), std::move(bound.keys), std::move(rows)};
}

std::string rows_text(const std::vector<RowValue>& rows) {
  std::string text;
  for (const RowValue& row : rows) text += format::debug_text(row);
  return text;
}

std::string keys_text(const KeyCase& query) {
  const auto outcome = outcome_of(query);
  return outcome.ok() ? rows_text(outcome->keys) : "declined";
}

std::string keys_equal_to(const std::string& value, DataType key, SqlDialect dialect = kDuck,
                          bool utc = true) {
  return keys_text(
      {"SELECT * FROM orders WHERE id = " + value, table_with_key(std::move(key)), {dialect, "shop", utc}});
}

TEST(KeyStatement, RecognizesWhatOrmsWrite) {
  for (const char* sql :
       {R"(SELECT "orders"."id", "orders"."Note" FROM "orders" WHERE "orders"."id" = 7 LIMIT 21)",
        R"(SELECT "orders".* FROM "shop"."orders" WHERE ("shop"."orders"."id" = 7 AND 1=1) LIMIT 1 OFFSET 0)",
        "select o1_0.id,o1_0.note from shop.orders o1_0 where (o1_0.id,o1_0.paid) in ((7,true)) fetch first "
        "1 rows only",
        "/* app */ SELECT orders.id AS orders_id FROM orders WHERE orders.id = '7'::INTEGER; -- end",
        "SELECT (id) FROM orders AS o WHERE ((o.id) = ((('7')::int4))) AND paid AND note IS NULL ORDER BY "
        "o.id",
        "SELECT * FROM strom.shop.orders WHERE CAST(7 AS bigint) = id AND NOT paid",
        "SELECT * FROM orders WHERE id = ANY(ARRAY[7, 7])"}) {
    for (const SqlDialect dialect : {kDuck, kPg})
      EXPECT_EQ(keys_text({.sql = sql, .context = {dialect}}), "(7)") << sql;
  }
}

TEST(KeyStatement, DeclinesEverythingElse) {
  for (const char* sql : {"",
                          "SELECT 1",
                          "SELECT * FROM orders",
                          "SELECT count(*) FROM orders WHERE id = 7",
                          "SELECT DISTINCT id FROM orders WHERE id = 7",
                          "SELECT * FROM orders WHERE id = 7 OR id = 8",
                          "SELECT * FROM orders WHERE id = 7 + 1",
                          "SELECT * FROM orders WHERE NOT id = 7",
                          "SELECT * FROM orders WHERE id NOT IN (7)",
                          "SELECT * FROM orders WHERE id = 7 IS NULL",
                          "SELECT * FROM orders WHERE id = 7 FOR UPDATE",
                          "SELECT * FROM orders WHERE id = 7; SELECT 1",
                          "SELECT * FROM orders, other WHERE id = 7",
                          "SELECT * FROM orders o WHERE orders.id = 7",
                          "SELECT __offset FROM orders WHERE id = 7",
                          "SELECT * FROM \"orders$lake\" WHERE id = 7",
                          "SELECT * FROM pg_class WHERE id = 7",
                          "SELECT * FROM `orders` WHERE id = 7",
                          "SELECT * FROM orders WHERE note = 'a'",
                          "SELECT * FROM orders WHERE id IS NOT NULL",
                          "SELECT * FROM orders WHERE id = 7 LIMIT -1",
                          "SELECT * FROM orders WHERE id = 7 LIMIT 10 PERCENT",
                          "SELECT * FROM orders WHERE id = 7: :int",
                          "SELECT * FROM orders WHERE id = $2",
                          "SELECT * FROM orders WHERE id = 7 AND note = '\xff'",
                          "SELECT * FROM orders WHERE (id, note) = (7, NULL)"}) {
    EXPECT_EQ(keys_text({.sql = sql}), "declined") << sql;
  }
  const std::string deep = std::string(5000, '(') + "id = 7" + std::string(5000, ')');
  EXPECT_EQ(keys_text({.sql = "SELECT * FROM orders WHERE " + deep}), "declined");
}

TEST(KeyConstants, OnlyExactNumbersBecomeKeys) {
  EXPECT_EQ(keys_equal_to("-128", DataType::tiny_int()), "(-128)");
  EXPECT_EQ(keys_equal_to("7.00", DataType::integer()), "(7)");
  EXPECT_EQ(keys_equal_to("-9223372036854775808", DataType::big_int()), "(-9223372036854775808)");
  EXPECT_EQ(keys_equal_to("1.5", DataType::decimal(4, 2)), "(1.50)");
  for (const char* none : {"NULL", "128", "9223372036854775808", "300::int"})
    EXPECT_EQ(keys_equal_to(none, DataType::tiny_int()), "") << none;
  for (const char* doubtful :
       {"7.5", "7e0", "'7.0'", "' 7'", "'300'", "300::tinyint", "true", "'7'::text", "-7::int"})
    EXPECT_EQ(keys_equal_to(doubtful, DataType::tiny_int()), "declined") << doubtful;
  for (const char* doubtful : {"1.505", "100", "1.55::numeric(3, 1)"})
    EXPECT_EQ(keys_equal_to(doubtful, DataType::decimal(4, 2)), "declined") << doubtful;
  EXPECT_EQ(keys_equal_to("1.2345::numeric", DataType::decimal(9, 4), kDuck), "declined");
  EXPECT_EQ(keys_equal_to("1.2345::numeric", DataType::decimal(9, 4), kPg), "(1.2345)");
  EXPECT_EQ(keys_equal_to("7", DataType::string()), "declined");
  EXPECT_EQ(keys_equal_to("1", DataType::float64()), "declined");
}

TEST(KeyConstants, StringsFollowTheDialectAndTheTimeZone) {
  EXPECT_EQ(keys_equal_to("'\\x4142'::bytea", DataType::bytes(), kPg), "(x'4142')");
  EXPECT_EQ(keys_equal_to("'\\x4142'::bytea", DataType::bytes(), kDuck), "(x'413432')");
  EXPECT_EQ(keys_equal_to("'abc'::varchar(2)", DataType::string()), "declined");
  EXPECT_EQ(keys_equal_to("E'a\\n'", DataType::string()), "declined");
  const DataType instant = DataType::timestamp_ltz(3);
  const std::string noon = keys_equal_to("'2024-02-29 12:00:00'", instant);
  EXPECT_THAT(noon, HasSubstr("2024-02-29T12:00:00"));
  EXPECT_EQ(keys_equal_to("'2024-02-29 14:00:00+02'", instant, kPg, false), noon);
  EXPECT_EQ(keys_equal_to("'2024-02-29 12:00:00'", instant, kPg, false), "declined");
  EXPECT_EQ(keys_equal_to("TIMESTAMP '2024-02-29 12:00:00'", instant, kPg, false), "declined");
  EXPECT_EQ(keys_equal_to("'2024-02-29 12:00:00.0001'", instant), "declined");
  EXPECT_EQ(keys_equal_to("'2024-02-29 12:00:00'", DataType::timestamp(0)), "declined");
}

TEST(KeyPlan, DescribesColumnsAndParameters) {
  const std::vector<Value> ids{int64_t{9}, nullptr, int64_t{8}};
  const auto outcome = outcome_of(
      {.sql = R"(SELECT NOTE, id AS Number, id "Id" FROM orders WHERE id = ANY($2) AND note = $1 LIMIT $3)",
       .context = {kPg},
       .parameters = {{"a"},
                      key_parameter(format::ArrayValue{ids}, pgwire::array_of(pgwire::oid::kInt8)),
                      key_parameter("5", pgwire::oid::kNumeric)}});
  ASSERT_TRUE(outcome.ok()) << outcome.error().message;
  EXPECT_EQ(rows_text(outcome->keys), "(8)(9)");
  const DataType id = DataType::integer().not_null();
  EXPECT_TRUE((outcome->plan.description->columns ==
               std::vector<KeyColumn>{{"Note", DataType::string(), "VARCHAR", 2},
                                      {"number", id, "INTEGER", 1},
                                      {"Id", id, "INTEGER", 1}}));
  EXPECT_TRUE((outcome->plan.description->parameters ==
               std::vector{DataType::string(), DataType::array(DataType::integer()), DataType::big_int()}));
}

TEST(KeyPlan, PrefersTheKeyThenAPrefixThenTheLongestIndex) {
  model::TableInfo table{.path = {"shop", "t"}, .partition_keys = {"p"}, .bucket_keys = {"a"}};
  model::SchemaBuilder schema;
  for (const char* name : {"a", "p", "b", "x", "y"}) schema.column(name, DataType::integer());
  table.schema = *schema.primary_key({"a", "p", "b"}).build();
  table.properties.set("table.index.first", "x");
  table.properties.set("table.index.second", "x,y");
  const auto access = [&](const std::string& conditions) {
    const auto outcome = outcome_of({"FROM t WHERE " + conditions, table});
    return outcome.ok() ? describe_access(outcome->plan, table) + rows_text(outcome->keys)
                        : outcome.error().message;
  };
  EXPECT_EQ(access("b = 3 AND x = 4 AND p IN (2, 5) AND a = 1"),
            "Lookup in shop.t by primary key (a, p, b)(1, 2, 3)(1, 5, 3)");
  EXPECT_EQ(access("p = 2 AND x = 4 AND a = 1"), "Lookup in shop.t by key prefix (a, p)(1, 2)");
  EXPECT_EQ(access("a = 1 AND x = 4"), "Lookup in shop.t by index first (x)(4)");
  EXPECT_EQ(access("y = 5 AND x = 4"), "Lookup in shop.t by index second (x, y)(4, 5)");
  EXPECT_THAT(access("a = 1 AND y = 5"), HasSubstr("neither the primary key (a, p, b)"));
  std::vector<int> many(100);
  std::iota(many.begin(), many.end(), 0);
  EXPECT_THAT(access(fmt::format("a IN ({0}) AND p IN ({0})", fmt::join(many, ","))),
              HasSubstr("more than 4096 keys"));
}

TEST(KeyPlan, FiltersSortsAndLimitsRows) {
  const std::vector<RowValue> rows{RowValue{{1, "b", true}}, RowValue{{2, nullptr, true}},
                                   RowValue{{3, "a", true}}, RowValue{{4, "c", nullptr}}};
  const auto result = [&](const std::string& rest, SqlDialect dialect) {
    const std::string sql = "SELECT id AS paid FROM orders WHERE id IN (1, 2, 3, 4) " + rest;
    return rows_text(outcome_of({.sql = sql, .context = {dialect}, .rows = rows})->rows);
  };
  EXPECT_EQ(result("AND paid ORDER BY note DESC", kDuck), "(1)(3)(2)");
  EXPECT_EQ(result("AND paid ORDER BY note DESC", kPg), "(2)(1)(3)");
  EXPECT_EQ(result("ORDER BY paid DESC LIMIT 2 OFFSET 1", kPg), "(3)(2)");
  EXPECT_EQ(result("AND note IN ('c', NULL, 'a') AND id = 4", kDuck), "(4)");
}

TEST(KeyValues, AreThoseThatArrowHolds) {
  Value time = format::Timestamp{1'999, 999'999};
  EXPECT_TRUE(to_sql_value(time, DataType::timestamp(6)) && time == Value(format::Timestamp{1'999, 999'000}));
  EXPECT_TRUE(to_sql_value(time, DataType::timestamp(0)) && time == Value(format::Timestamp{1'000, 0}));
  Value far = format::Timestamp{int64_t{1} << 50, 0};
  EXPECT_FALSE(to_sql_value(far, DataType::timestamp(9)));
  Value twice = format::MapValue{{1, 1}, {2, 3}};
  EXPECT_FALSE(to_sql_value(twice, DataType::map(DataType::integer(), DataType::integer())));
}

// Whatever is accepted among random sequences of a query's words has a type for each parameter.
TEST(KeyStatement, RandomEditsAreDeclinedOrPlanned) {
  const char* given = std::getenv("STROM_SEED");
  const uint64_t seed = given != nullptr ? std::stoull(given) : 1;
  SCOPED_TRACE(fmt::format("STROM_SEED={}", seed));
  std::mt19937_64 random(seed);
  const std::vector<std::string> words{
      "SELECT", "o",   ".",     "id", ",", "note", "FROM", "orders", "o", "WHERE", "(",     "id", "=",
      "ANY",    "(",   "ARRAY", "[",  "?", ",",    "-",    "1",      "]", "::",    "int",   "[",  "]",
      ")",      "AND", "note",  "IN", "(", "'a'",  ",",    "?",      ")", ")",     "LIMIT", "?"};
  size_t planned = 0;
  for (int round = 0; round < 3000; ++round) {
    std::vector<std::string> edited = words;
    for (uint64_t edits = random() % 3; edits > 0; --edits)
      edited[random() % edited.size()] = random() % 2 == 0 ? "" : words[random() % words.size()];
    const auto statement = parse_key_statement(fmt::format("{}", fmt::join(edited, " ")), kDuck);
    if (!statement.ok()) continue;
    const auto plan = plan_keys(*statement, table_with_key(DataType::integer()), kDuck);
    if (!plan.ok()) continue;
    ++planned;
    ASSERT_EQ(std::ssize(plan->description->parameters), std::ranges::count(edited, "?"));
  }
  EXPECT_GT(planned, 500U);
}

}  // namespace
}  // namespace strom::serve
