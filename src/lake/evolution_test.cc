// The column map under random schema histories, on a lake table that is only a list of fields.
#include "lake/evolution.h"

#include <gmock/gmock.h>

namespace strom::lake {
namespace {

using model::SchemaId;
using Mode = Evolution::Mode;

struct ModelHistory {
  std::mt19937 random;
  model::Schema::Parts parts{.columns = {{.name = "key", .id = 0}}, .highest_field_id = 0};
  Evolution committed{.table = "1@2", .schema_id = SchemaId(1), .first_names = {{0, "key"}}, .tiered = true};

  // Few names, so that they are reused.
  void alter(bool only_add) {
    auto& columns = parts.columns;
    const std::string name(1, static_cast<char>('a' + random() % 5));
    const auto holder = std::ranges::find(columns, name, &model::Column::name);
    if (holder != columns.end() && only_add) return;
    if (holder != columns.end()) {
      columns.erase(holder);
    } else if (!only_add && columns.size() > 1 && random() % 2 == 0) {
      columns[1 + random() % (columns.size() - 1)].name = name;
    } else {
      columns.push_back({.name = name, .id = ++*parts.highest_field_id});
      committed.first_names[columns.back().id] = name;
    }
    committed.schema_id = committed.schema_id.next();
  }
  Evolution evolution(Mode mode) {
    committed.mode = mode;
    committed.descriptor.schema = model::Schema::make(parts).value();
    return committed;
  }
};

struct ModelLakeTable {
  LakeColumns lake;
  std::map<int32_t, int32_t> owners;  // the column whose values each field has

  void add(const model::Column& column, std::vector<LakeColumns::Field>& fields) {
    fields.push_back({100 + static_cast<int32_t>(owners.size()), column.name});
    owners[fields.back().id] = column.id;
  }
  // As an ALTER does for the Flink job: the map stays as it is.
  void append_missing(const model::Schema::Parts& parts) {
    for (const model::Column& column : parts.columns) {
      if (std::ranges::count(lake.fields, column.name, &LakeColumns::Field::name) == 0)
        add(column, lake.fields);
    }
  }
  void evolve(const Evolution& evolution) {
    std::optional<ColumnMap> map = starting_map(evolution, lake, true).value();
    if (!map) return;
    const model::Schema& schema = evolution.descriptor.schema;
    const FieldPlan plan = plan_fields(*map, lake, schema).value();
    EXPECT_THAT(plan.others, testing::IsEmpty());
    *map = {evolution.table, evolution.schema_id, schema.highest_field_id()};
    lake.fields.clear();
    for (size_t i = 0; i < plan.columns.size(); ++i) {
      const model::Column& column = schema.columns()[i];
      if (plan.columns[i].field) {
        lake.fields.push_back({*plan.columns[i].field, column.name});
      } else {
        add(column, lake.fields);
      }
      map->fields[column.id] = lake.fields.back().id;
    }
    lake.property = map->to_text();
  }
  // Each column has the one field that ever had its values.
  void expect_columns(const model::Schema::Parts& parts) const {
    ASSERT_EQ(lake.fields.size(), parts.columns.size());
    for (size_t i = 0; i < parts.columns.size(); ++i) {
      const int32_t column = parts.columns[i].id;
      EXPECT_EQ(lake.fields[i].name, parts.columns[i].name);
      EXPECT_EQ(owners.at(lake.fields[i].id), column);
      EXPECT_EQ(std::ranges::count_if(owners, [&](const auto& entry) { return entry.second == column; }), 1);
    }
  }
};

TEST(LakeEvolution, EveryColumnKeepsItsFieldThroughAnyHistory) {
  for (uint32_t seed = 0; seed < 200; ++seed) {
    SCOPED_TRACE(seed);
    ModelHistory history{std::mt19937(seed)};
    ModelLakeTable table;
    table.append_missing(history.parts);
    for (int step = 0; step < 12; ++step) {
      const auto kind = history.random() % 3;
      if (kind == 0) {  // external tiering
        history.alter(true);
        table.append_missing(history.parts);
      } else if (kind == 1) {  // built-in tiering
        table.evolve(history.evolution(Mode::kPrepare));
        history.alter(false);
        table.evolve(history.evolution(Mode::kFollow));
      } else {  // while the lake is disabled
        for (int i = 0; i < 4; ++i) history.alter(false);
        table.evolve(history.evolution(Mode::kResume));
      }
      table.expect_columns(history.parts);
    }
  }
}

TEST(LakeEvolution, AStaleWorkerChangesNothing) {
  const LakeColumns lake{{{5, "a"}}, ColumnMap{"1@2", SchemaId(3), 0, {{0, 5}}}.to_text()};
  EXPECT_EQ(starting_map({.table = "1@2", .schema_id = SchemaId(2)}, lake, true).code(),
            ErrorCode::kInvalidTable);
  EXPECT_FALSE(starting_map({.table = "1@2", .schema_id = SchemaId(3)}, lake, true)->has_value());
  EXPECT_FALSE(starting_map({.table = "7@2", .schema_id = SchemaId(4)}, lake, true)->has_value());
}

TEST(LakeEvolution, ARenameDoesNotTakeTheNameOfAnotherEnginesColumn) {
  const LakeColumns lake{{{5, "a"}, {6, "theirs"}}};
  const auto schema = model::SchemaBuilder().column("theirs", model::DataType::integer()).build().value();
  EXPECT_THAT(plan_fields({"1@2", SchemaId(1), 0, {{0, 5}}}, lake, schema).error().message,
              testing::HasSubstr("another column named 'theirs'"));
}

TEST(LakeEvolution, MalformedMapsAreErrors) {
  for (const char* fields :
       {"{}", "[1]", "[[1]]", "[[1,-2]]", "[[1,2],[1,3]]", "[[1,2],[3,2]]", "[[1,2e9]]", "["}) {
    const std::string text = fmt::format(R"({{"table":"t","schema":1,"highest":3,"fields":{}}})", fields);
    EXPECT_EQ(ColumnMap::parse(text).code(), ErrorCode::kCorruptRecord) << text;
  }
}

}  // namespace
}  // namespace strom::lake
