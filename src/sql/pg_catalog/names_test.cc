#include "sql/pg_catalog/names.h"

#include <gmock/gmock.h>

#include "sql/pg_catalog/definitions.h"

namespace strom::sql {

namespace {

TEST(PgCatalogNames, AQuotedIdentifierParsesBackToItself) {
  for (const std::string name : {"id", "order", "Order-Lines", "a.b", "2024", "say \"hi\"", " ", "größe"})
    EXPECT_EQ(parse_pg_name(pg_identifier(name) + " . " + pg_identifier(name)), (SqlName{name, name}));
  EXPECT_EQ(pg_identifier("total_2"), "total_2");
  EXPECT_EQ(pg_identifier("user"), "\"user\"");
}

TEST(PgCatalogNames, FoldsNamesWithoutQuotesAndRefusesMalformedOnes) {
  EXPECT_EQ(parse_pg_name("Shop.\"Orders\""), (SqlName{"shop", "Orders"}));
  for (const char* text : {"", ".", "a.", ".a", "a b", "\"a", "\"\"", "\"a\"b"})
    EXPECT_THAT(parse_pg_name(text), testing::IsEmpty()) << text;
}

TEST(PgCatalogNames, EveryTypeIsFoundByTheNameThatItPrints) {
  for (const pgwire::ScalarType& type : pgwire::scalar_types()) {
    EXPECT_EQ(parse_pg_type(pgwire::type_name({type.oid})), type.oid) << type.name;
    EXPECT_EQ(parse_pg_type(pgwire::type_name({type.array})), type.array) << type.name;
  }
  EXPECT_EQ(parse_pg_type("pg_catalog.NUMERIC(10, 2)"), pgwire::oid::kNumeric);
  EXPECT_EQ(parse_pg_type("timestamp(3) with time zone"), pgwire::oid::kTimestamptz);
  EXPECT_EQ(parse_pg_type("hstore"), std::nullopt);
}

TEST(PgCatalogDefinitions, AStatementNamesWhatItUsesInQuotes) {
  const PgDefinition* view = find_pg_definition({"information_schema", "role_table_grants"});
  ASSERT_NE(view, nullptr);
  EXPECT_TRUE(view->is_relation);
  EXPECT_THAT(view->statement, testing::EndsWith("AS FROM \"information_schema.table_privileges\";"));
  EXPECT_THAT(view->uses,
              testing::ElementsAre(find_pg_definition({"information_schema", "table_privileges"})));
  EXPECT_EQ(find_pg_definition({"pg_class"}), find_pg_definition({"pg_catalog", "pg_class"}));
  EXPECT_EQ(find_pg_definition({"tables"}), nullptr);
}

}  // namespace

}  // namespace strom::sql
