// Secondary indexes as table properties: their syntax, their rules, and how they follow columns.
#include "model/table_index.h"

#include <random>

#include <gtest/gtest.h>

namespace strom::model {
namespace {

Schema indexed_orders(bool keyed = true) {
  SchemaBuilder schema;
  schema.column("id", DataType::big_int())
      .column("user id", DataType::big_int())
      .column("state", DataType::string())
      .column("tags", DataType::array(DataType::string()));
  if (keyed) schema.primary_key({"id"});
  return schema.build().value();
}

std::string index_refusal(const Properties& properties, const Schema& schema = indexed_orders()) {
  const Status checked = check_indexes(properties, schema);
  return checked.ok() ? "accepted" : checked.error().message;
}

TEST(TableIndex, ListsIndexesByNameAndLeavesOutThoseThatDoNotFit) {
  const auto indexes = table_indexes(
      {{"table.index.b", " state , user id"}, {"table.index.a", "\"user id\""}, {"table.index.c", "gone"}},
      indexed_orders());
  ASSERT_EQ(indexes.size(), 2U);
  EXPECT_EQ(indexes[0].name, "a");
  EXPECT_EQ(indexes[0].column_ids(), std::vector<int32_t>{1});
  EXPECT_EQ(indexes[1].column_ids(), (std::vector<int32_t>{2, 1}));
}

TEST(TableIndex, AnyColumnNamesSurviveTheProperty) {
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the test is repeatable
  constexpr std::string_view kCharacters = "ab\", \t";
  for (int round = 0; round < 2000; ++round) {
    std::vector<std::string> names;
    for (size_t column = 0; column <= random() % 3; ++column) {
      std::string name(column * 5 + 1 + random() % 5, ' ');
      for (char& c : name) c = kCharacters[random() % kCharacters.size()];
      names.push_back(std::move(name));
    }
    const auto parsed = parse_index_property("table.index.i", print_index_columns(names));
    ASSERT_TRUE(parsed.ok()) << parsed.error().message;
    ASSERT_EQ(*parsed, names);
  }
}

TEST(TableIndex, RefusesWhatATableCannotHave) {
  const std::vector<std::pair<Properties::Entry, std::string>> cases{
      {{"table.index.", "state"}, "invalid index name"},
      {{"table.index.a.b", "state"}, "invalid index name"},
      {{"table.index." + std::string(64, 'x'), "state"}, "invalid index name"},
      {{"table.index.i", ""}, "comma-separated"},
      {{"table.index.i", "state,"}, "comma-separated"},
      {{"table.index.i", "\"state"}, "comma-separated"},
      {{"table.index.i", "\"state\"x"}, "comma-separated"},
      {{"table.index.i", "state,state"}, "duplicate column"},
      {{"table.index.i", "a,b,c,d,e,f,g,h,i"}, "more than 8 columns"},
      {{"table.index.i", "State"}, "unknown column"},
      {{"table.index.i", "tags"}, "cannot be indexed"}};
  for (const auto& [entry, reason] : cases)
    EXPECT_TRUE(index_refusal({entry}).contains(reason)) << index_refusal({entry});
  Properties many;
  for (size_t i = 0; i < kMaxIndexes; ++i) many.set(index_key(std::to_string(i)), "state");
  EXPECT_EQ(index_refusal(many), "accepted");
  EXPECT_TRUE(index_refusal(many, indexed_orders(false)).contains("log table"));
  many.set("table.index.last", "state");
  EXPECT_TRUE(index_refusal(many).contains("at most 16"));
}

TEST(TableIndex, FollowsRenamesAndRefusesDrops) {
  const Schema before = indexed_orders();
  Schema::Parts parts{.columns = before.columns(), .primary_key = before.primary_key()};
  std::swap(parts.columns[1].name, parts.columns[2].name);
  Properties properties;
  properties.set("table.index.i", "state,id");
  ASSERT_TRUE(adapt_indexes(properties, before, Schema::make(parts).value()).ok());
  EXPECT_EQ(*properties.find("table.index.i"), "\"user id\",id");
  properties.set("table.index.i", "state,id");
  parts.columns.erase(parts.columns.begin() + 2);
  EXPECT_EQ(adapt_indexes(properties, before, Schema::make(parts).value()).code(),
            ErrorCode::kInvalidAlterTable);
}

}  // namespace
}  // namespace strom::model
