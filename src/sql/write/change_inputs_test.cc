#include "sql/write/change_inputs.h"

#include <gtest/gtest.h>

namespace strom::sql::inputs {
namespace {

// Returns the names of the columns that the statement reads, joined without a separator.
std::string names_read_by(std::string_view statement) {
  model::SchemaBuilder schema;
  for (const char* name : {"k", "a", "b", "C"}) schema.column(name, model::DataType::integer());
  const model::TableInfo table{.path = {"db", "t"}, .schema = schema.primary_key({"k"}).build().value()};
  text::SqlCursor in = text::SqlCursor::open(statement).value();
  const StatementHead head = parse_head(in).value();
  const auto change = std::get<ChangeStatement>(parse_body(head, in).value());
  std::string names;
  for (const size_t position : columns_read_by(change, table)) names += table.schema.columns()[position].name;
  return names;
}

TEST(ChangeInputs, FindsTheColumnsThatAStatementNames) {
  EXPECT_EQ(names_read_by("TRUNCATE t"), "");
  EXPECT_EQ(names_read_by("UPDATE t SET a = 5 WHERE k = 1 -- b"), "");
  EXPECT_EQ(names_read_by("UPDATE t SET a = a * 2 /* b */ WHERE t . \"c\" > 0"), "aC");
  EXPECT_EQ(names_read_by("DELETE FROM t x USING u WHERE x.B = u.v"), "b");
}

TEST(ChangeInputs, TakesAllColumnsIfItMayReadUnnamedOnes) {
  for (const char* condition : {"t IS NOT NULL", "t['a'] = 1", "t.to_json() = ''", "COLUMNS(*) > 0", "#2 = 1",
                                "EXISTS (SELECT t.*)", "__offset > 3"})
    EXPECT_EQ(names_read_by(fmt::format("DELETE FROM t WHERE {}", condition)), "abC") << condition;
}

}  // namespace
}  // namespace strom::sql::inputs
