#include "tests/fuzz/postgres_dialect.h"

#include "base/display_text.h"
#include "sql/postgres/host_functions.h"
#include "sql/postgres/translate.h"
#include "text/sql_lexer.h"

namespace strom::fuzz {

namespace {

class NoSystemCatalog final : public sql::SystemCatalog {
 public:
  Result<std::optional<std::string>> relation(const sql::SqlName&) override {
    return std::optional<std::string>();
  }
  Result<std::optional<std::string>> function(const sql::CatalogCall&) override {
    return std::optional<std::string>();
  }
  pgwire::Oid table_oid(const sql::SqlName&) override { return 0; }
  Result<std::string> oid_of_name(std::string_view, const std::string& name_sql,
                                  const std::optional<std::string>&) override {
    return name_sql;
  }
  Result<std::string> name_of_oid(std::string_view, const std::string& oid_sql) override { return oid_sql; }
};

// The lines of the input are the name of a host function and its arguments.
void call_host_function(std::string_view input) {
  const std::vector<std::string_view> lines = split(input, '\n', "");
  const sql::postgres::HostFunction* function = sql::postgres::find_host_function(lines.front());
  const std::vector<std::optional<std::string_view>> arguments(lines.begin() + 1, lines.end());
  if (function != nullptr && arguments.size() >= function->arguments) (void)function->call(arguments);
}

Result<std::vector<sql::BoundColumn>> bind_any_table(const std::string& query) {
  if (!query.starts_with("SELECT *")) return std::vector<sql::BoundColumn>{{"f", "BIGINT"}};
  return std::vector<sql::BoundColumn>{{"i", "INTEGER"},  {"n", "DECIMAL(10,2)"},
                                       {"x", "VARCHAR"},  {"t", "TIMESTAMP_NS"},
                                       {"a", "DOUBLE[]"}, {"r", "STRUCT(b DATE)"}};
}

}  // namespace

// A value that was accepted can be written in both formats, and binary keeps it.
void postgres_values(ByteView input) {
  Choices choices(input);
  const pgwire::ScalarType& scalar = pgwire::scalar_types()[choices.below(pgwire::scalar_types().size())];
  const size_t form = choices.below(4);
  const pgwire::Oid type = form < 2 ? scalar.oid : scalar.array;
  const std::string_view bytes = as_text(choices.rest());
  (void)pgwire::SessionZone::find(bytes);
  (void)pgwire::WorkerRequest::decode(bytes);
  const pgwire::ValueStyle style{.zone = *pgwire::SessionZone::find("Europe/Berlin")};
  const Result<format::Value> value = pgwire::decode(bytes, type, form % 2 == 1, style);
  if (!value.ok()) return;
  std::string text;
  std::string binary;
  pgwire::encode(text, *value, type, false, style);
  pgwire::encode(binary, *value, type, true, style);
  STROM_CHECK(is_utf8(text) && !text.contains('\0'), "a value's text is not valid");
  const Result<format::Value> again = pgwire::decode(binary, type, true, style);
  STROM_CHECK(!again.ok() || scalar.oid == pgwire::oid::kChar || *again == *value,
              "the binary format changes a value");
}

std::vector<Buffer> postgres_value_seeds() {
  std::vector<Buffer> seeds;
  const auto types = pgwire::scalar_types();
  for (size_t i = 0; i < types.size(); ++i) {
    for (const std::string text : {"1", "-1.50e3", "2024-10-27 02:30:00.5+01 BC", "1 year -2 days 03:04 ago",
                                   "P1YT2S", "\\x00ff", "[{}]", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"}) {
      const std::string array = "{\"" + text + "\", NULL}";
      const Result<format::Value> value = pgwire::decode(array, types[i].array, false, {});
      if (!value.ok()) continue;
      std::string binary;
      pgwire::encode(binary, *value, types[i].array, true, {});
      seeds.insert(seeds.end(), {seed({i, 0}, text), seed({i, 2}, array), seed({i, 3}, binary)});
    }
  }
  return seeds;
}

// A translation is one statement, and no text of the user leaves its quotes.
void postgres_queries(ByteView input) {
  Choices choices(input);
  const size_t kind = choices.below(3);
  const std::string text = to_string(choices.rest());
  if (kind == 2) return call_host_function(text);
  NoSystemCatalog catalog;
  const pgwire::ValueStyle style;
  const pgwire::WorkerRequest request{
      .execute = kind == 1, .sql = text, .database = "shop", .values = {"1", "';--"}};
  const sql::postgres::Translated translated =
      sql::postgres::translate({request, style, catalog, bind_any_table});
  if (translated.failure || translated.bind_error || translated.sql == text) return;
  for (std::string_view rest = translated.sql; !rest.empty();) {
    const text::Lexeme lexeme = text::take_lexeme(rest);
    STROM_CHECK(!lexeme.open && lexeme.text != ";" && lexeme.kind != text::Lexeme::Kind::kComment,
                "a translation is malformed: {}", translated.sql);
  }
}

std::vector<Buffer> postgres_query_seeds() {
  return {seed({0},
               "WITH RECURSIVE c(k) AS (SELECT 1.5 UNION ALL SELECT k / $1 FROM c) SELECT DISTINCT ON (1) *, "
               "(r).b FROM c, v"),
          seed({1},
               "SELECT x || $2, a[1:$1], avg(n) FILTER (WHERE x ~* E'\\\\y') OVER (ORDER BY t DESC ROWS 1 "
               "PRECEDING) FROM v"),
          seed({1},
               "SELECT CASE WHEN (i, n) < (1, 2) THEN '{1}'::int[] END FROM v JOIN v w USING (i), "
               "unnest(v.a) WITH ORDINALITY u"),
          seed({0},
               "EXPLAIN SELECT extract(epoch FROM t AT TIME ZONE 'CET' - interval '1' day) FROM v GROUP BY "
               "ROLLUP (1) LIMIT $1"),
          seed({1},
               "VALUES (x::jsonb #>> '{a}' SIMILAR TO 'a%', trim(both FROM 'a'), 'v'::regclass) ORDER BY 1 "
               "FETCH FIRST ROW ONLY"),
          seed({2}, "divide\n1.5\n-7"),
          seed({2}, "to_char\n1184\nEurope/Berlin\n2024-01-01 10:00\nFMDay DDth \"of\" IYYY OF"),
          seed({2}, "to_timestamp\nUTC\n5 Dec 2000 1:02 PM -03\nDD Mon YYYY HH:MI AM TZH"),
          seed({2}, "number_to_char\n-1234.5\nFMS9,990.99\"x\""),
          seed({2}, "format\n%2$-5s %I\na\nb"),
          seed({2}, "similar\n[[:alpha:]]%\\_\n\\"),
          seed({2}, "json_concat\n{\"a\": [1.0, \"\\u00e9\"]}\n{\"b\": {}}")};
}

}  // namespace strom::fuzz
