#include "tests/fuzz/key_queries.h"

#include "client/table_keys.h"
#include "serve/keys/plan.h"

namespace strom::fuzz {

namespace {

model::TableInfo table_for_key_queries() {
  using model::DataType;
  model::TableInfo table{.path = {"shop", "t"}, .bucket_keys = {"k"}};
  table.schema = *model::SchemaBuilder()
                      .column("k", DataType::integer())
                      .column("s", DataType::string())
                      .column("d", DataType::decimal(38, 4))
                      .column("b", DataType::bytes())
                      .column("day", DataType::date())
                      .column("z", DataType::timestamp_ltz(3))
                      .column("ok", DataType::boolean())
                      .primary_key({"k", "s"})
                      .build();
  table.properties.set("table.index.by_amount", "d,day");
  return table;
}

}  // namespace

// The first byte chooses the dialect. What follows a NUL is the text of every parameter.
void key_queries(ByteView input) {
  static const model::TableInfo kTable = table_for_key_queries();
  Choices choices(input);
  const serve::KeyQueryContext context{.dialect = static_cast<serve::SqlDialect>(choices.below(2))};
  const std::string_view all = as_text(choices.rest());
  const std::string_view sql = all.substr(0, all.find('\0'));
  (void)serve::explains_query(sql);
  const auto statement = serve::parse_key_statement(sql, context.dialect);
  if (!statement.ok()) return;
  (void)serve::table_of(*statement, context);
  const auto plan = serve::plan_keys(*statement, kTable, context.dialect);
  if (!plan.ok()) return;
  STROM_CHECK(plan->description->parameters.size() == statement->parameters, "a parameter has no type");
  const serve::KeyParameter parameter{std::string(all.substr(std::min(sql.size() + 1, all.size())))};
  const std::vector<serve::KeyParameter> parameters(statement->parameters, parameter);
  const auto bound = serve::bind_keys(*statement, *plan, kTable, {context, parameters});
  if (!bound.ok()) return;
  STROM_CHECK(bound->keys.size() <= serve::kMaxKeys, "{} keys exceed the limit", bound->keys.size());
  if (plan->access != serve::KeyPlan::Access::kPrimaryKey) return;
  const client::TableKeys encoder = *client::TableKeys::whole(kTable);
  std::vector<format::RowValue> rows = bound->keys;
  for (format::RowValue& row : rows) {
    STROM_CHECK(encoder.encode(row).ok(), "the key {} does not fit its table", format::debug_text(row));
    row.fields.resize(kTable.schema.columns().size());
  }
  STROM_CHECK(serve::finish_rows(*statement, *plan, kTable, *bound, rows).ok(), "a key is no value of SQL");
}

std::vector<Buffer> key_query_seeds() {
  using namespace std::string_view_literals;
  return {seed({0},
               "SELECT * FROM t WHERE k IN (1, -2, NULL) AND s = ? ORDER BY d DESC LIMIT 2 OFFSET 1\0text"sv),
          seed({0}, "FROM strom.shop.t WHERE (k, s) IN ((1, 'a')) AND b = '\\x41'::blob AND NOT ok"sv),
          seed({1},
               "SELECT o.k AS \"K\", o.* FROM t o WHERE ((o.k) = ANY($1::int4[])) AND E'a\\\\' = s\0{1,2}"sv),
          seed({1},
               "EXPLAIN SELECT s FROM t WHERE d = ANY(ARRAY[1.50, CAST('2' AS numeric(5, 1))]) "
               "AND day = DATE '2024-02-29' AND z = '2024-02-29 10:00:00.5+02'::timestamptz "
               "AND b = '\\x41'::bytea AND ok IS NOT NULL FETCH FIRST 1 ROW ONLY;"sv)};
}

}  // namespace strom::fuzz
