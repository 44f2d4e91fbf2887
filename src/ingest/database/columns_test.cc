// Seeded tests of the column logic. A model of a source table takes random DDL, and the coordinator's rules
// for one request are applied to a model of its target.
#include <random>
#include <set>

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "ingest/database/column_check.h"
#include "ingest/database/conversion.h"
#include "model/schema_mapping.h"
#include "text/value_text.h"

namespace strom::ingest::database {
namespace {

using model::DataType;

model::PipelineRules column_rules(std::initializer_list<std::pair<const char*, const char*>> flags) {
  model::PipelineRules rules;
  for (const auto& [flag, text] : flags) rules.rules.push_back(model::TableRule::parse(flag, text).value());
  return rules;
}

SourceTable table_with(const std::vector<std::string>& names) {
  SourceTable table{.name = {"s", "t"}, .id = "7", .key = {0}};
  for (const std::string& name : names) table.columns.push_back({name, DataType::integer()});
  return table;
}

SourceTable without_ids(SourceTable table) {
  for (SourceColumn& column : table.columns) column.id = 0;
  return table;
}

ColumnState stored_again(const ColumnState& state) {
  model::Json json = model::Json::object();
  state.write(json, {"s", "t"});
  ColumnState parsed = ColumnState::parse({json, ErrorCode::kInvalidConfig, "test"}, {"s", "t"}).value();
  EXPECT_TRUE(parsed == state) << json.dump();
  return parsed;
}

// It has few names, so that they are often reused and swapped. The column `ssn` starts with the ID 3.
struct ChangingTable {
  explicit ChangingTable(uint32_t seed) : random(seed) {
    for (SourceColumn& column : table.columns) column.id = ++last_id;
  }

  std::vector<ColumnRename> change() {
    const std::array names{"a", "b", "c", "d", "ssn", "a__old", "_change_type", "_change_type_"};
    const std::array types{DataType::integer(), DataType::big_int(), DataType::string()};
    const std::string name = names[random() % names.size()];
    const auto column = table.columns.begin() + static_cast<int64_t>(random() % table.columns.size());
    const auto holder = std::ranges::find(table.columns, name, &SourceColumn::name);
    const auto choice = random() % 5;
    if (column == table.columns.begin() || choice == 0) {
      if (holder == table.columns.end())
        table.columns.push_back({name, types[random() % 3], false, ++last_id});
    } else if (choice == 1) {
      table.columns.erase(column);
    } else if (choice == 2) {
      column->type = types[random() % 3];
    } else if (holder == table.columns.end()) {
      return {{std::exchange(column->name, name), name}};
    } else if (holder != column) {
      std::swap(holder->name, column->name);
      return {{holder->name, name}, {name, holder->name}};
    }
    return {};
  }

  std::mt19937 random;
  SourceTable table = table_with({"id", "a", "ssn", "b"});
  int32_t last_id = 0;
};

void alter_model(model::Schema& schema, const model::ColumnChanges& changes) {
  std::vector<model::Column> columns = schema.columns();
  std::set<std::string> named{"id", "_change_type"};
  const auto claim = [&](const std::string& name) {
    EXPECT_TRUE(named.insert(name).second) << name;
    return std::ranges::find(columns, name, &model::Column::name);
  };
  for (const auto& [from, to] : changes.rename) {
    ASSERT_TRUE(claim(to) == columns.end());
    claim(from)->name = to;
  }
  for (const std::string& name : changes.drop) columns.erase(claim(name));
  for (const model::ModifyColumn& change : changes.modify)
    ASSERT_TRUE(model::is_widening(std::exchange(claim(change.name)->type, *change.type), *change.type));
  int32_t id = schema.highest_field_id();
  for (const model::AddColumn& change : changes.add) {
    ASSERT_TRUE(claim(change.column.name) == columns.end());
    columns.emplace_back(change.column).id = ++id;
  }
  schema = model::Schema::make({columns, {"id"}, {}, id}).value();
}

// Alters the target, and often goes back to the checkpoint as a killed worker does. Returns the doubt.
std::string follow_with_kills(ColumnState& state, model::TableInfo& target, const SourceTable& table,
                              AlterOptions options, std::mt19937& random) {
  std::string doubt;
  for (int run = 0; run < 100; ++run) {
    state.links.bind(target, false);
    doubt += state.links.match(table, target.schema, {}, options).doubt;
    const ColumnState checkpoint = stored_again(state);
    while (random() % 3 != 0) {
      const model::ColumnChanges changes = state.links.next_changes(table, target.schema, {}, options);
      if (changes.empty()) return doubt;
      alter_model(target.schema, changes);
    }
    state = checkpoint;
  }
  ADD_FAILURE() << "the alterations do not end";
  return doubt;
}

TEST(ColumnLinks, FollowAnyChangesWithoutMovingAColumn) {
  for (uint32_t seed = 0; seed < 300 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    ChangingTable source(seed);
    const bool has_ids = seed % 2 == 0;
    model::TableInfo target;
    target.table_id = model::TableId(1);
    target.schema = target_schema(source.table, {}).value();
    ColumnState state;
    std::map<int32_t, int32_t> holders;  // the target's column ID for each of the source's
    for (int round = 0; round < 12; ++round) {
      const SourceTable table = has_ids ? source.table : without_ids(source.table);
      const AlterOptions options{.widens = seed % 3 != 0, .drops_leftovers = round == 11};
      const model::Schema before = target.schema;
      const std::string doubt = follow_with_kills(state, target, table, options, source.random);
      const std::vector<model::Column>& after = target.schema.columns();
      for (size_t i = 0; !options.drops_leftovers && i < before.columns().size(); ++i)
        ASSERT_EQ(before.columns()[i].id, after[i].id);
      const std::vector<ColumnRoute> routes = state.links.routes(table, table, target.schema, {});
      const std::map<int32_t, int32_t> earlier = std::exchange(holders, {});
      for (size_t i = 0; i < routes.size(); ++i) {
        const model::Column& column = after.at(routes[i].target.value());
        ASSERT_EQ(column.name, target_names(table, {})[i]);
        ASSERT_EQ(column.type.with_nullable(true), table.columns[i].type);
        holders[source.table.columns[i].id] = column.id;
      }
      EXPECT_TRUE(!has_ids || !doubt.empty() || std::ranges::includes(holders, earlier));
      EXPECT_TRUE(!options.drops_leftovers || after.size() == routes.size());
      EXPECT_EQ(follow_with_kills(state, target, table, options, source.random), "");
      state.settle(table);
      for (auto left = source.random() % 5; left > 0; --left) {
        const std::vector<ColumnRename> renames = source.change();
        if (!has_ids) state.links.rename(renames, target.schema);
      }
    }
  }
}

// The catalog is read after several changes, and the log then replays each definition between.
TEST(Exclusions, HideAColumnInTheCatalogAndInEveryReplayedDefinition) {
  const model::PipelineRules rules = column_rules({{"exclude-columns", "t.ssn"}});
  for (uint32_t seed = 0; seed < 1000 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    ChangingTable source(seed);
    const bool has_ids = seed % 2 == 0;
    ColumnState state;
    for (uint32_t round = 0; round < 6; ++round) {
      std::vector<std::pair<std::vector<ColumnRename>, SourceTable>> log{{{}, source.table}};
      for (auto left = source.random() % (round + 1); left > 0; --left) {
        const std::vector<ColumnRename> renames = source.change();
        log.emplace_back(renames, source.table);
      }
      const SourceTable catalog = has_ids ? source.table : without_ids(source.table);
      state.exclusions.follow(catalog, rules);
      for (const auto& [renames, logged] : log) {
        if (!has_ids) state.exclusions.rename(catalog.name, renames, rules);
        for (size_t i = 0; i < logged.columns.size(); ++i)
          ASSERT_TRUE(logged.columns[i].id != 3 || state.exclusions.hides(without_ids(logged), i, catalog));
      }
      state.settle(catalog);
      state = stored_again(state);
      const SourceTable visible = state.exclusions.visible(source.table);
      EXPECT_EQ(std::ranges::count(visible.columns, 3, &SourceColumn::id), 0);
      for (size_t i = 0; i < catalog.columns.size(); ++i) {
        const bool shown = std::ranges::count(visible.columns, source.table.columns[i]) > 0;
        EXPECT_NE(state.exclusions.hides(without_ids(catalog), i, catalog), shown);
      }
    }
  }
}

TEST(Exclusions, WithholdOnlyWhatAColumnOfASwappedTableMayHaveBecome) {
  using Names = std::vector<std::string>;
  const model::PipelineRules rules = column_rules({{"exclude-columns", "t.ssn"}});
  for (const auto& [now, expected] : std::vector<std::pair<Names, Names>>{
           {{"id", "x", "a", "ssn", "b", "c", "y"}, {"id", "x", "a", "b", "c", "y"}},
           {{"id", "a", "b", "c"}, {"id", "a", "b", "c"}},
           {{"id", "ssn", "c"}, {"id", "c"}},
           {{"id", "a", "b", "x"}, {"id", "a", "b"}},
           {{"id", "a", "tax", "b", "c"}, {"id", "a", "b", "c"}},
           {{"id", "a", "b", "c", "tax", "x"}, {"id", "a", "b", "c"}},
           {{"id", "a", "c", "b", "ssn"}, {"id", "a", "b"}},
           {{"id", "x", "a", "b", "c"}, {"id", "b", "c"}},
           {{"id", "a", "b", "x", "c"}, {"id", "a", "c"}},
           {{"id", "a", "old", "b", "c", "ssn"}, {"id", "a", "b", "c"}},
           {{"id", "a", "old", "ssn", "b", "c"}, {"id", "a", "b", "c"}}}) {
    Exclusions exclusions;
    exclusions.follow(table_with({"id", "a", "ssn", "b", "c"}), rules);
    exclusions.follow(table_with(now), rules);
    Names names;
    for (const SourceColumn& column : exclusions.visible(table_with(now)).columns)
      names.push_back(column.name);
    EXPECT_EQ(names, expected) << testing::PrintToString(now);
    EXPECT_TRUE(exclusions.follow(table_with(now), {}) && exclusions.empty());
  }
}

TEST(Conversion, ADecimalTakesExactlyTheNumbersThatFit) {
  std::mt19937 random(1);
  for (int round = 0; round < 3000; ++round) {
    const int64_t millionths =
        (static_cast<int64_t>(random() % 2000) - 1000) * (round % 2 == 0 ? 100 : 100'000);
    const std::string text =
        round % 3 == 0 ? fmt::format("{}e-6", millionths) : format::to_text({millionths, 20, 6});
    const auto value = convert_value(text, DataType::string(), DataType::decimal(4, 3));
    ASSERT_EQ(value.has_value(), millionths % 1000 == 0 && std::abs(millionths) < 10'000'000) << text;
    ASSERT_TRUE(!value || value->get<format::Decimal>().unscaled == millionths / 1000) << text;
    ASSERT_EQ(convert_value(text, DataType::string(), DataType::float64()), format::Value(std::stod(text)));
  }
  for (const char* text : {"", ".", "-", "1e", "1.2.3", " 1", "0x1", "1e999", "1e-399", "9007199254740993"})
    EXPECT_FALSE(convert_value(text, DataType::string(), DataType::float64())) << text;
  EXPECT_FALSE(convert_value(2, DataType::integer(), DataType::boolean()));
  EXPECT_FALSE(convert_value(int64_t{1} << 31, DataType::big_int(), DataType::integer()));
}

}  // namespace
}  // namespace strom::ingest::database
