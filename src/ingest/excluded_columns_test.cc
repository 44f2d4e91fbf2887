// No excluded value passes, whatever a model of a database does to its tables. Each column of the model knows
// whether it has such values. The pipeline sees only listings and, without IDs, the statements between them.
#include "ingest/excluded_columns.h"

#include <random>

#include <gtest/gtest.h>

#include "ingest/database/state.h"

namespace strom::ingest {
namespace {

model::Pipeline pipeline_with_rule(const std::string& flag, const std::string& rules) {
  model::Pipeline pipeline{.name = "p", .from = "postgres://u@localhost/d"};
  pipeline.settings.set(flag, rules);
  return pipeline;
}

// A name that ends in `!` has excluded values, which `source_type` records. An empty one was dropped.
ListedTable model_table(const std::string& name, int id, const std::vector<std::string>& columns) {
  ListedTable table{.name = {"s", name}, .id = id == 0 ? name : std::to_string(id), .key = {0}};
  int32_t number = 0;
  for (const std::string& column : columns) {
    number += id == 0 ? 0 : 1;
    if (column.empty()) continue;
    table.columns.push_back({.name = column.substr(0, column.find('!')),
                             .type = {},
                             .id = number,
                             .source_type = column.ends_with('!') ? "secret" : ""});
  }
  return table;
}

void list_model(ExcludedTables& excluded, std::vector<ListedTable> tables, bool after_gap = false) {
  excluded.classify(tables);
  for (ListedTable& table : tables)
    std::erase_if(table.altered,
                  [&](size_t i) { return !excluded.columns().is_unseen(table, table.columns[i]); });
  if (tables.front().columns.front().id != 0) return excluded.follow_ids("server", tables);
  excluded.columns().follow(tables, after_gap);
}

std::string mirrored_names(ExcludedTables& excluded, const ListedTable& table) {
  const SourceTable visible = excluded.columns().of(table.outline()).visible(table.outline());
  std::string names;
  for (const SourceColumn& column : visible.columns) {
    EXPECT_EQ(column.source_type, "") << table.name.table << "." << column.name;
    names += (names.empty() ? "" : " ") + column.name;
  }
  return names;
}

class DdlHistory {
 public:
  DdlHistory(uint32_t seed, model::Pipeline pipeline)
      : random_(seed), has_ids_(seed % 2 == 0), pipeline_(std::move(pipeline)) {
    tables_ = {model_table("users", next_table_id(), {"id", "a", "ssn!", "b"}),
               model_table("shops", next_table_id(), {"id", "a", "b", "c"}),
               model_table("bystander", next_table_id(), {"id", "a", "x"})};
    excluded_.emplace(pipeline_, std::vector<model::PipelineTable>(), ExcludedTables::Record());
  }

  // Another worker takes over from the checkpoint, and selects other tables.
  void restart() {
    const database::State state{.source = {}, .tables = {}, .excluded = excluded_->record()};
    const database::State parsed = database::State::parse_json(state.to_json()).value();
    ASSERT_TRUE(parsed == state);
    pipeline_.include = {"bystander", random_() % 2 == 0 ? "*" : "shops"};
    excluded_.emplace(pipeline_, std::vector<model::PipelineTable>{{"s.bystander", "bystander"}},
                      *parsed.excluded);
  }

  void change() {
    for (auto left = random_() % 6; left > 0; --left) {
      ListedTable& table = tables_[random_() % 2];
      const auto choice = random_() % 6;
      if (choice == 0) {
        rebuild(table);
      } else if (choice <= 2) {
        rename(table, std::array{"users", "shops", "people", "tmp"}[random_() % 4]);
      } else {
        alter(table);
      }
    }
  }

  void check() {
    SCOPED_TRACE(trace_ += "list; ");
    list_model(*excluded_, tables_);
    for (const ListedTable& table : tables_) mirrored_names(*excluded_, table);
    EXPECT_EQ(mirrored_names(*excluded_, tables_.back()), "id a x");
  }

 private:
  int next_table_id() { return has_ids_ ? ++last_id_ : 0; }

  void rename(ListedTable& table, const std::string& name) {
    const SourceName to{"s", name};
    if (std::ranges::count(tables_, to, &ListedTable::name) > 0) return;
    trace_ += fmt::format("{} to {}; ", table.name.table, name);
    if (!has_ids_) {
      excluded_->rename(table.name, to);
      table.id = name;
    }
    table.name = to;
  }

  void alter(ListedTable& table) {
    std::vector<SourceColumn>& columns = table.columns;
    const std::string name = std::array{"a", "b", "c", "d", "ssn"}[random_() % 5];
    const auto column = columns.begin() + static_cast<int64_t>(random_() % columns.size());
    const auto holder = std::ranges::find(columns, name, &SourceColumn::name);
    trace_ += fmt::format("{}.{} to {}; ", table.name.table, column->name, name);
    if (column == columns.begin()) {
      if (holder == columns.end())
        columns.push_back({.name = name, .type = {}, .id = has_ids_ ? ++last_id_ : 0});
      return;
    }
    if (column == holder) return;
    std::vector<ColumnRename> renames{{std::exchange(column->name, name), name}};
    if (holder != columns.end() && random_() % 2 == 0) {
      holder->name = renames.front().from;
      renames.push_back({name, holder->name});
    } else if (holder != columns.end()) {
      columns.erase(holder);
    }
    if (has_ids_) return;
    excluded_->columns().rename_columns(table.name, renames);
    if (random_() % 4 == 0) std::shuffle(columns.begin() + 1, columns.end(), random_);
  }

  // Alters a copy and swaps it in. No ID links a copy to a table that was never listed in that form.
  void rebuild(ListedTable& table) {
    if (has_ids_) check();
    const std::string name = table.name.table;
    ListedTable shadow = table;
    shadow.name.table = random_() % 2 == 0 ? "_" + name + "_gho" : "fresh";
    shadow.id = std::to_string(next_table_id());
    for (int32_t id = 0; SourceColumn & column : shadow.columns) column.id = has_ids_ ? ++id : 0;
    for (auto left = random_() % 4; left > 0; --left) alter(shadow);
    rename(table, "old");
    rename(shadow, name);
    if (!has_ids_) excluded_->drop(table.name);
    table = shadow;
    if (has_ids_) check();
  }

  std::mt19937 random_;
  bool has_ids_;
  int last_id_ = 100;
  model::Pipeline pipeline_;
  std::vector<ListedTable> tables_;
  std::optional<ExcludedTables> excluded_;
  std::string trace_;
};

TEST(ExcludedColumns, NoValuePassesInRandomDdlHistories) {
  const std::array pipelines{pipeline_with_rule("exclude-columns", "users.ssn"),
                             pipeline_with_rule("exclude-columns", "*.ss*"),
                             pipeline_with_rule("include-columns", "users.id\nusers.a\nusers.b")};
  for (uint32_t seed = 0; seed < 600 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    DdlHistory history(seed, pipelines[seed % pipelines.size()]);
    history.check();
    for (uint32_t round = 0; round < 5 && !HasFailure(); ++round) {
      if ((seed + round) % 5 < 2) history.restart();
      history.change();
      history.check();
    }
  }
}

TEST(ExcludedColumns, WithholdsTheCandidatesAfterASwapOrAGap) {
  struct Case {
    bool has_ids;
    std::vector<std::string> columns;
    std::string mirrored;
  };
  const model::Pipeline pipeline = pipeline_with_rule("exclude-columns", "t.ssn");
  for (const auto& [has_ids, columns, mirrored] :
       std::vector<Case>{{true, {"id", "a", "ssn!", "b", "c", "x"}, "id a b c x"},
                         {true, {"id", "a", "", "b", "c"}, "id a b c"},
                         {true, {"id", "a", "tax!", "b", "c"}, "id a b c"},
                         {true, {"id", "a", "b!", "c"}, "id c"},
                         {false, {"id", "a", "ssn!", "b", "c"}, "id a b c"},
                         {false, {"id", "a", "tax!", "b", "c"}, "id a b c"},
                         {false, {"id", "a", "ssn", "b", "c", "old!"}, "id a b c"},
                         {false, {"id", "a", "b", "c!"}, "id"}}) {
    ExcludedTables excluded(pipeline, {}, {});
    list_model(excluded, {model_table("t", has_ids ? 1 : 0, {"id", "a", "ssn!", "b", "c"})});
    const ListedTable now = model_table("t", has_ids ? 2 : 0, columns);
    list_model(excluded, {now}, /*after_gap=*/true);
    EXPECT_EQ(mirrored_names(excluded, now), mirrored) << testing::PrintToString(columns);
  }
}

TEST(ExcludedColumns, ANewTenantLosesNoColumnAndCostsAsMuchAsTheLast) {
  const model::Pipeline pipeline = pipeline_with_rule("exclude-columns", "*.ssn");
  ExcludedTables excluded(pipeline, {}, {});
  std::vector<ListedTable> tables;
  for (int id = 1; id <= 20; ++id) {
    ListedTable& table = tables.emplace_back(model_table("users", id, {"id", "", "a", "ssn!"}));
    table.name.schema = fmt::format("tenant{}", id);
    list_model(excluded, tables);
    EXPECT_EQ(mirrored_names(excluded, table), "id a");
    EXPECT_LE(excluded.columns().entries().at(table.name).exclusions.hidden.size(), 2U);
  }
}

TEST(ExcludedColumns, RepeatedSwapsDoNotGrowTheState) {
  for (const char* rule : {"*.ssn", "load*.ssn"}) {
    const model::Pipeline pipeline = pipeline_with_rule("exclude-columns", rule);
    ExcludedTables excluded(pipeline, {}, {});
    const auto table = [](const std::string& name, int id) {
      return model_table(name, id, {"id", "a", "ssn!"});
    };
    for (int id = 10; id < 50; ++id) {
      list_model(excluded, {table("users", id - 1), table(fmt::format("load{}", id), id)});
      list_model(excluded, {table("users", id)});
      EXPECT_EQ(mirrored_names(excluded, table("users", id)), "id a");
    }
    ASSERT_EQ(excluded.columns().entries().size(), 1U);
    const Exclusions& stored = excluded.columns().entries().begin()->second.exclusions;
    EXPECT_LE(stored.hidden.size() + stored.former_names.size(), 8U);
  }
}

TEST(ExcludedColumns, WideUnselectedTablesLeaveRoomInTheCheckpoint) {
  model::Pipeline pipeline = pipeline_with_rule("exclude-columns", "*.ssn\nusers.pin");
  pipeline.include = {"other"};
  ExcludedTables excluded(pipeline, {}, {});
  std::vector<ListedTable> tables;
  for (int id = 1; id <= 1000; ++id) {
    std::vector<std::string> columns{"id", "ssn!"};
    while (columns.size() < 150) columns.push_back(fmt::format("c{}_{}", id, columns.size()));
    tables.push_back(model_table(fmt::format("t{}", id), id, columns));
  }
  tables.push_back(model_table("users", 2000, {"id", "pin!"}));
  list_model(excluded, tables);
  const database::State state{.source = {}, .tables = {}, .excluded = excluded.record()};
  EXPECT_LT(state.to_compressed_json().size(), model::kMaxPipelineCheckpointBytes * 2 / 3);
  EXPECT_EQ(mirrored_names(excluded, model_table("people", 2000, {"id", "code!"})), "id");
}

TEST(ExcludedColumns, AnUpgradeWithholdsNothingFromAMirroredLookalike) {
  const model::Pipeline pipeline = pipeline_with_rule("exclude-columns", "users.ssn\n*.pin");
  std::vector tables{model_table("users", 1, {"id", "a", "ssn!"}),
                     model_table("users_old", 2, {"id", "a", "ssn"})};
  tables.back().created_as = "users";
  tables.back().altered = {1, 2};
  database::State state{.source = "s", .tables = {}};
  model::PipelineCheckpoint checkpoint;
  for (const ListedTable& table : tables) {
    database::TableState stored{.name = table.name, .target = table.name.table};
    stored.id = table.id;
    stored.count = model::SourcePosition{1};
    stored.columns.exclusions.follow(table.outline(), model::PipelineRules::of(pipeline));
    state.tables.push_back(stored);
    checkpoint.tables.push_back({table.name.to_string(), stored.target});
  }
  checkpoint.state = state.to_json();
  ExcludedTables excluded = database::load_excluded(pipeline, checkpoint).value();
  list_model(excluded, tables);
  EXPECT_EQ(mirrored_names(excluded, tables.front()), "id a");
  EXPECT_EQ(mirrored_names(excluded, tables.back()), "id a ssn");
}

// An earlier release read the catalog before the binlog, and may have stopped between the two.
TEST(ExcludedColumns, AnUpgradeWithABacklogWithholdsNoHarmlessColumn) {
  model::Pipeline pipeline = pipeline_with_rule("exclude-columns", "t.ssn");
  pipeline.from = "mysql://u@localhost/s";
  const model::PipelineRules rules = model::PipelineRules::of(pipeline);
  for (const auto& [added, mirrored] : {std::pair("c", "id a c"), std::pair("ssn", "id a")}) {
    const ListedTable now = model_table("t", 0, {"id", "tax!", "a", added});
    for (const bool has_read_catalog : {false, true}) {
      database::TableState stored{.name = now.name, .target = "t"};
      stored.id = now.id;
      stored.count = model::SourcePosition{1};
      Exclusions& own = stored.columns.exclusions;
      own.follow(model_table("t", 0, {"id", "ssn!", "a"}).outline(), rules);
      if (has_read_catalog) own.follow(now.outline(), rules);
      const database::State state{.source = "s", .tables = {stored}};
      ExcludedTables excluded =
          database::load_excluded(pipeline, {.tables = {{"s.t", "t"}}, .state = state.to_json()}).value();
      excluded.columns().rename_columns(now.name, {{"ssn", "tax"}}, excluded.progress().is_late);
      list_model(excluded, {now});
      EXPECT_EQ(mirrored_names(excluded, now), mirrored) << has_read_catalog;
      own.follow(now.outline(), rules, excluded.columns().of(now.outline()));
      EXPECT_NE(own.find("tax"), nullptr);
      EXPECT_EQ(own.find("c"), nullptr);
    }
  }
}

TEST(ExcludedColumns, ANewTableNeedsTheRestOfTheBinlog) {
  const model::Pipeline pipeline = pipeline_with_rule("exclude-columns", "users.ssn");
  ExcludedTables excluded(pipeline, {}, {});
  const ListedTable users = model_table("users", 0, {"id", "ssn!"});
  const ListedTable spare = model_table("spare", 0, {"id", "tax!"});
  list_model(excluded, {users});
  EXPECT_TRUE(excluded.columns().explains({users}));
  EXPECT_FALSE(excluded.columns().explains({users, spare}));
  excluded.columns().rename_columns(spare.name, {{"ssn", "tax"}});
  list_model(excluded, {users, spare});
  EXPECT_TRUE(excluded.columns().explains({users, spare}));
  EXPECT_EQ(mirrored_names(excluded, spare), "id");
}

TEST(ExcludedColumns, AnAlteredColumnIsSuspectedOnlyIfTheStreamLacksItsValues) {
  const model::Pipeline pipeline = pipeline_with_rule("exclude-columns", "*.ssn");
  for (const bool is_streamed : {false, true}) {
    ExcludedTables excluded(pipeline, {}, {});
    list_model(excluded, {model_table("t", 1, {"id"})});
    if (is_streamed) excluded.columns().set_streamed({"1"});
    ListedTable table = model_table("t", 1, {"id", "a", "filled!"});
    table.columns.back().has_default = true;
    table.altered = {1, 2};
    list_model(excluded, {table});
    EXPECT_EQ(mirrored_names(excluded, table), is_streamed ? "id a" : "id");
  }
}

TEST(ExcludedTables, OnlyATableWithoutRowsOfItsOwnMayBecomeAPartition) {
  const model::Pipeline pipeline{.name = "p", .exclude = {"archive", "vault"}};
  const SourceName archive{"s", "archive"};
  const SourceName events{"s", "events"};
  const auto stops = [&](const auto& change) {
    ExcludedTables first(pipeline, {}, {});
    first.add_mirrored(events);
    first.note_empty(archive);
    change(first);
    const database::State state{.source = {}, .tables = {}, .excluded = first.record()};
    ExcludedTables second(pipeline, {}, *database::State::parse_json(state.to_json()).value().excluded);
    second.share_rows(archive, events);
    return second.origin(events).has_value();
  };
  EXPECT_FALSE(stops([&](ExcludedTables& excluded) { excluded.note_write({"s", "vault"}); }));
  EXPECT_FALSE(stops([&](ExcludedTables& excluded) { excluded.share_rows(events, archive); }));
  EXPECT_TRUE(stops([&](ExcludedTables& excluded) { excluded.share_rows({"s", "other"}, archive); }));
  EXPECT_TRUE(stops([&](ExcludedTables& excluded) { excluded.rename({"s", "vault"}, archive); }));
  EXPECT_TRUE(stops([&](ExcludedTables& excluded) { excluded.note_write(archive); }));
  EXPECT_TRUE(stops([&](ExcludedTables& excluded) { excluded.note_write({}); }));
}

TEST(ExcludedTables, SuspectsOlderTablesBeyondTheLimitOfIds) {
  const model::Pipeline pipeline{.name = "p", .exclude = {"secret*"}};
  ExcludedTables excluded(pipeline, {{"s.t", "t"}}, {});
  std::vector<ListedTable> tables;
  for (int id = 1; tables.size() <= ExcludedTables::kMaxIds; ++id)
    tables.push_back(model_table(fmt::format("secret{}", id), id, {"id"}));
  list_model(excluded, tables);
  tables.back().name.table = "renamed";
  tables.push_back(model_table("created", 20'000, {"id"}));
  list_model(excluded, tables);
  EXPECT_TRUE(excluded.origin({"s", "renamed"}));
  EXPECT_FALSE(excluded.origin({"s", "created"}));
}

}  // namespace
}  // namespace strom::ingest
