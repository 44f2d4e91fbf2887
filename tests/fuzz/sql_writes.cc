#include "tests/fuzz/sql_writes.h"

#include "sql/views/view_syntax.h"
#include "sql/write/row_condition.h"
#include "sql/write/table_definition.h"
#include "sql/write/write_statement.h"

namespace strom::fuzz {

namespace {

// Each part is put into a query of Strom's own, so it must not reach beyond the parentheses around it.
void check_self_contained(std::string_view part) {
  if (part.empty()) return;
  const std::string enclosed = fmt::format("({})", part);
  auto in = text::SqlCursor::open(enclosed);
  STROM_CHECK(in.has_value(), "a part of a statement is not balanced: {}", part);
  in->skip();
  STROM_CHECK(in->at_end(), "a part of a statement closes a parenthesis: {}", part);
}

}  // namespace

void sql_writes(ByteView input) {
  if (const auto view = sql::parse_view_statement(as_text(input))) check_self_contained(view->query);
  auto in = text::SqlCursor::open(as_text(input));
  const auto head = in ? sql::parse_head(*in) : std::nullopt;
  if (!head) return;
  const auto body = sql::parse_body(*head, *in);
  if (!body.ok()) return;
  STROM_CHECK(in->at_end(), "the end of a statement was ignored");
  check_self_contained(head->with);
  if (const auto* insert = std::get_if<sql::InsertStatement>(&*body)) {
    check_self_contained(insert->query);
    for (const auto& row : insert->values) {
      for (const sql::SqlExpression& value : row) check_self_contained(value.text);
    }
  } else if (const auto* change = std::get_if<sql::ChangeStatement>(&*body)) {
    STROM_CHECK(change->columns.size() == change->values.size(), "a column of SET has no value");
    for (const sql::SqlExpression& value : change->values) check_self_contained(value.text);
    check_self_contained(change->from);
    check_self_contained(change->condition);
    if (const auto condition = sql::parse_row_condition(change->condition, {"a", "b"}, "t"); condition.ok()) {
      for (const sql::ConditionConstant& constant : condition->constants) check_self_contained(constant.text);
    }
  } else if (const auto* create = std::get_if<sql::CreateTableStatement>(&*body)) {
    check_self_contained(create->query);
    (void)sql::table_descriptor(*create);
  }
}

std::vector<Buffer> sql_write_seeds() {
  std::vector<Buffer> seeds;
  for (
      const std::string_view text :
      {"WITH a(x) AS (SELECT 1) INSERT INTO db.t (a, \"b\") VALUES (-1.5e3, E'\\''), (?, $q$;$q$) -- c",
       "UPDATE t AS x SET a = b IS DISTINCT FROM 1, (c, d) = (DEFAULT, [1, 2]) FROM u WHERE /* c */ x.k = $1",
       "DELETE FROM t USING u WHERE k IN (FROM v);",
       "DELETE FROM t WHERE NOT (a IN (1, ?) OR -2 < t.b) AND b BETWEEN f(?) AND 'x' OR a IS NOT TRUE PURGE",
       "INSERT OVERWRITE t PARTITION (p = 'x') FROM u",
       "COPY t (a) FROM 'f.csv.gz' (HEADER false, DELIMITER ';')",
       "CREATE TABLE IF NOT EXISTS t (n INT AUTO_INCREMENT COMMENT 'c', m MAP<CHAR(2), STRUCT(x TIME[])>)",
       "CREATE TABLE t (k INT8, p TEXT, PRIMARY KEY (k, p)) PARTITIONED BY (p) DISTRIBUTED BY (k)",
       "CREATE TABLE t (k INT) DISTRIBUTED BY (k) INTO 2 BUCKETS",
       "CREATE TABLE t (k INT PRIMARY KEY, n INT) WITH ('fields.n.agg' = sum)",
       "CREATE TABLE t (a, b) WITH ('bucket.key' = 'a, b') AS FROM u WITH NO DATA",
       "ALTER TABLE t ADD COLUMN c DECIMAL(5, 2) AFTER b", "ALTER TABLE t DROP IF EXISTS PARTITION (p = 'x')",
       "CREATE OR REPLACE RECURSIVE VIEW d.v (a, b) AS SELECT 1, 2 UNION FROM v",
       "DROP VIEW IF EXISTS v CASCADE", "COMMENT ON COLUMN t.c IS NULL", "DROP SCHEMA IF EXISTS s CASCADE"})
    seeds.push_back(seed({}, text));
  return seeds;
}

}  // namespace strom::fuzz
