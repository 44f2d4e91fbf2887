// What each merge engine makes of the old and the new row of a key, for both row formats.
#include "kv/merge/merger.h"

#include <limits>

#include <gtest/gtest.h>

#include "kv/merge/engines.h"
#include "kv/rows_testing.h"

namespace strom::kv {
namespace {

using format::RowValue;
using model::DataType;
using model::DeleteBehavior;
using model::KvFormat;
using model::MergeEngine;

constexpr model::SchemaId kFirst{1};

model::Schema three_columns() {
  return model::SchemaBuilder()
      .column("a", DataType::integer())
      .column("b", DataType::string())
      .column("c", DataType::string())
      .primary_key({"a"})
      .build()
      .value();
}

// A key with its row, which changes as the merger says.
class Key {
 public:
  Key(TestTable& table, MergeRequest request = {}) : table_(table) { use(std::move(request)); }

  void use(MergeRequest request) {
    Result<std::unique_ptr<Merger>> merger = make_merger(table_.rows, request);
    ASSERT_TRUE(merger.ok()) << merger.error().message;
    merger_ = *std::move(merger);
  }
  Merged::Kind put(RowValue values) { return put(table_.row(std::move(values))); }
  Merged::Kind put(const StoredRow& row) {
    EXPECT_TRUE(NewestRows(table_.rows).split(row, made_.new_fields).ok());
    return take(merger_->put(row_, row, made_));
  }
  Merged::Kind remove() { return take(merger_->remove(row_, made_)); }
  // An empty row when the key has none.
  RowValue row() const { return row_ ? table_.values(*row_) : RowValue(); }
  const Merger& merger() const { return *merger_; }
  Error error;

 private:
  Merged::Kind take(Result<Merged> merged) {
    if (!merged.ok()) {
      error = merged.error();
      return Merged::Kind::kUnchanged;
    }
    if (merged->kind == Merged::Kind::kRow) row_ = merged->row;
    if (merged->kind == Merged::Kind::kRemoved) row_.reset();
    return merged->kind;
  }

  TestTable& table_;
  std::unique_ptr<Merger> merger_;
  std::optional<StoredRow> row_;
  MadeRows made_;
};

class MergerTest : public ::testing::TestWithParam<KvFormat> {
 protected:
  model::TableOptions options(std::optional<MergeEngine> engine = {}) {
    model::TableOptions options;
    options.kv_format = GetParam();
    options.merge_engine = engine;
    return options;
  }
};
INSTANTIATE_TEST_SUITE_P(Formats, MergerTest, ::testing::Values(KvFormat::kCompacted, KvFormat::kIndexed),
                         [](const auto& param) { return std::string(to_string(param.param)); });

// Without an engine the last row wins, as the very bytes that came, and the old one need not be read.
TEST_P(MergerTest, LastRowWins) {
  TestTable table(three_columns(), {3}, options());
  Key key(table);
  EXPECT_FALSE(key.merger().looks_at_old());
  MadeRows made;
  const StoredRow row = table.row({{int32_t{1}, "x", nullptr}});
  const Merged merged = key.merger().put(std::nullopt, row, made).value();
  EXPECT_EQ(merged.row.row.data(), row.row.data());
  EXPECT_EQ(key.put({{int32_t{1}, "x", nullptr}}), Merged::Kind::kRow);
  EXPECT_EQ(key.put({{int32_t{1}, nullptr, "y"}}), Merged::Kind::kRow);
  EXPECT_EQ(key.row(), (RowValue{{int32_t{1}, nullptr, "y"}}));
  EXPECT_EQ(key.remove(), Merged::Kind::kRemoved);
  EXPECT_EQ(key.remove(), Merged::Kind::kUnchanged);
}

// D-50: the first partial update of a key does not store what stands in other columns, the next one keeps
// them.
TEST_P(MergerTest, PartialUpdateKeepsOtherColumns) {
  TestTable table(three_columns(), {3}, options());
  Key key(table, {.target_columns = {0, 1}});
  EXPECT_EQ(key.put({{int32_t{1}, "v1", "ignored"}}), Merged::Kind::kRow);
  EXPECT_EQ(key.row(), (RowValue{{int32_t{1}, "v1", nullptr}}));
  key.use({.target_columns = {0, 2}});
  EXPECT_EQ(key.put({{int32_t{1}, "x", "c1"}}), Merged::Kind::kRow);
  EXPECT_EQ(key.row(), (RowValue{{int32_t{1}, "v1", "c1"}}));
  // The key alone writes nothing into a row that is there.
  key.use({.target_columns = {0}});
  EXPECT_EQ(key.put({{int32_t{1}, "x", "y"}}), Merged::Kind::kUnchanged);
}

// A partial delete takes the written columns away; the row goes with its last value.
TEST_P(MergerTest, PartialDelete) {
  TestTable table(three_columns(), {3}, options());
  Key key(table);
  key.put({{int32_t{1}, "b", "c"}});
  key.use({.target_columns = {0, 1}});
  EXPECT_EQ(key.remove(), Merged::Kind::kRow);
  EXPECT_EQ(key.row(), (RowValue{{int32_t{1}, nullptr, "c"}}));
  key.use({.target_columns = {0, 2}});
  EXPECT_EQ(key.remove(), Merged::Kind::kRemoved);
}

// A row of an older schema keeps its values when a column that it lacks is written.
TEST_P(MergerTest, PartialUpdateOfAnOldRow) {
  TestTable table(three_columns(), {2, 3}, options());
  Key key(table);
  key.put(table.row(kFirst, {{int32_t{1}, "old"}}));
  EXPECT_EQ(key.row(), (RowValue{{int32_t{1}, "old"}}));
  key.use({.target_columns = {0, 2}});
  key.put({{int32_t{1}, nullptr, "new"}});
  EXPECT_EQ(key.row(), (RowValue{{int32_t{1}, "old", "new"}}));
}

TEST_P(MergerTest, RefusesWrongTargetColumns) {
  TestTable table(three_columns(), {3}, options());
  const auto code = [&](std::vector<int32_t> columns) {
    return make_merger(table.rows, {.target_columns = std::move(columns)}).error().code;
  };
  EXPECT_EQ(code({1}), ErrorCode::kInvalidTargetColumn);     // without the key
  EXPECT_EQ(code({0, 3}), ErrorCode::kInvalidTargetColumn);  // no such column
  EXPECT_EQ(code({-1, 0}), ErrorCode::kInvalidTargetColumn);
  const model::Schema strict = model::SchemaBuilder()
                                   .column("a", DataType::integer())
                                   .column("b", DataType::string().not_null())
                                   .column("c", DataType::string())
                                   .primary_key({"a"})
                                   .build()
                                   .value();
  TestTable not_null(strict, {3}, options());
  EXPECT_EQ(make_merger(not_null.rows, {.target_columns = {0, 1}}).error().code,
            ErrorCode::kInvalidTargetColumn);
  // All columns are a whole row, in any order.
  EXPECT_FALSE(make_merger(not_null.rows, {.target_columns = {2, 0, 1}}).value()->looks_at_old());
}

// D-51: the first row stays; deletes are ignored by default, partial updates refused.
TEST_P(MergerTest, FirstRow) {
  TestTable table(three_columns(), {3}, options(MergeEngine::kFirstRow));
  Key key(table);
  EXPECT_TRUE(key.merger().looks_at_old());
  EXPECT_EQ(key.put({{int32_t{1}, "first", nullptr}}), Merged::Kind::kRow);
  EXPECT_EQ(key.put({{int32_t{1}, "second", nullptr}}), Merged::Kind::kUnchanged);
  EXPECT_EQ(key.remove(), Merged::Kind::kUnchanged);
  EXPECT_EQ(key.row(), (RowValue{{int32_t{1}, "first", nullptr}}));
  EXPECT_EQ(make_merger(table.rows, {.target_columns = {0, 1}}).error().code,
            ErrorCode::kInvalidTargetColumn);
}

// D-51: a row wins over one whose version is not greater, for each type that can be a version; null is the
// least.
TEST_P(MergerTest, Versioned) {
  const auto wins = [&](const DataType& type, format::Value old, format::Value next) {
    const model::Schema schema = model::SchemaBuilder()
                                     .column("a", DataType::integer())
                                     .column("v", type)
                                     .primary_key({"a"})
                                     .build()
                                     .value();
    model::TableOptions with_version = options(MergeEngine::kVersioned);
    with_version.merge_version_column = "v";
    TestTable table(schema, {2}, with_version);
    Key key(table);
    key.put({{int32_t{1}, std::move(old)}});
    return key.put({{int32_t{1}, std::move(next)}}) == Merged::Kind::kRow;
  };
  EXPECT_TRUE(wins(DataType::integer(), int32_t{5}, int32_t{5}));
  EXPECT_TRUE(wins(DataType::integer(), int32_t{-5}, int32_t{5}));
  EXPECT_FALSE(wins(DataType::integer(), int32_t{5}, int32_t{4}));
  EXPECT_FALSE(wins(DataType::integer(), int32_t{5}, nullptr));
  EXPECT_TRUE(wins(DataType::integer(), nullptr, nullptr));
  EXPECT_TRUE(wins(DataType::integer(), nullptr, std::numeric_limits<int32_t>::min()));
  EXPECT_TRUE(wins(DataType::big_int(), int64_t{-1}, int64_t{1} << 40));
  EXPECT_FALSE(wins(DataType::big_int(), int64_t{1} << 40, int64_t{1}));
  EXPECT_TRUE(wins(DataType::big_int(), nullptr, std::numeric_limits<int64_t>::min()));
  for (const DataType& type : {DataType::timestamp(9), DataType::timestamp_ltz(9)}) {
    EXPECT_TRUE(wins(type, format::Timestamp{-1, 5}, format::Timestamp{-1, 6}));
    EXPECT_FALSE(wins(type, format::Timestamp{-1, 7}, format::Timestamp{-1, 6}));
    EXPECT_FALSE(wins(type, format::Timestamp{0, 0}, nullptr));
  }
  EXPECT_FALSE(wins(DataType::timestamp(3), format::Timestamp{8, 0}, format::Timestamp{7, 0}));
}

// The three delete behaviours, with and without a row.
TEST_P(MergerTest, DeletesAsTheTableSays) {
  model::TableOptions with_behavior = options();
  with_behavior.delete_behavior = DeleteBehavior::kIgnore;
  TestTable ignoring(three_columns(), {3}, with_behavior);
  Key key(ignoring);
  key.put({{int32_t{1}, "x", "y"}});
  EXPECT_EQ(key.remove(), Merged::Kind::kUnchanged);
  EXPECT_EQ(key.row().fields.size(), 3U);
  // An overwrite undoes writes, whatever the table allows.
  key.use({.overwrite = true});
  EXPECT_EQ(key.remove(), Merged::Kind::kRemoved);

  with_behavior.delete_behavior = DeleteBehavior::kDisable;
  TestTable disabled(three_columns(), {3}, with_behavior);
  Key other(disabled);
  other.remove();
  EXPECT_EQ(other.error.code, ErrorCode::kDeletionDisabled);
}

// An overwrite puts the row in place of the old one, past the engine.
TEST_P(MergerTest, Overwrite) {
  TestTable table(three_columns(), {3}, options(MergeEngine::kFirstRow));
  Key key(table);
  key.put({{int32_t{1}, "first", "c"}});
  key.use({.overwrite = true});
  EXPECT_EQ(key.put({{int32_t{1}, "second", "c"}}), Merged::Kind::kRow);
  key.use({.target_columns = {0, 2}, .overwrite = true});
  key.put({{int32_t{1}, nullptr, nullptr}});
  EXPECT_EQ(key.row(), (RowValue{{int32_t{1}, "second", nullptr}}));
}

model::Schema sums() {
  return model::SchemaBuilder()
      .column("k", DataType::integer())
      .column("v1", DataType::big_int(), std::nullopt, model::AggFunction{"sum", {}})
      .column("v2", DataType::integer(), std::nullopt, model::AggFunction{"max", {}})
      .column("v3", DataType::string())
      .primary_key({"k"})
      .build()
      .value();
}

// D-52: aggregation tables take partial updates: only the columns written are merged.
TEST_P(MergerTest, AggregationTakesPartialUpdates) {
  TestTable table(sums(), {4}, options(MergeEngine::kAggregation));
  Key key(table, {.target_columns = {0, 1}});
  key.put({{int32_t{1}, int64_t{3}, int32_t{9}, nullptr}});
  EXPECT_EQ(key.row(), (RowValue{{int32_t{1}, int64_t{3}, nullptr, nullptr}}));
  key.put({{int32_t{1}, int64_t{4}, int32_t{9}, nullptr}});
  EXPECT_EQ(key.row(), (RowValue{{int32_t{1}, int64_t{7}, nullptr, nullptr}}));
  key.use({.target_columns = {0, 2}});
  key.put({{int32_t{1}, int64_t{100}, int32_t{-5}, nullptr}});
  key.put({{int32_t{1}, int64_t{100}, int32_t{-7}, nullptr}});
  EXPECT_EQ(key.row(), (RowValue{{int32_t{1}, int64_t{7}, int32_t{-5}, nullptr}}));
  // Deletes are ignored unless the table allows them.
  EXPECT_EQ(key.remove(), Merged::Kind::kUnchanged);
}

// Columns without a function keep the last value that is not null; rows of an older schema are merged with
// new ones.
TEST_P(MergerTest, AggregationOfOldRows) {
  model::TableOptions with_deletes = options(MergeEngine::kAggregation);
  with_deletes.delete_behavior = DeleteBehavior::kAllow;
  TestTable table(sums(), {2, 4}, with_deletes);
  Key key(table);
  key.put(table.row(kFirst, {{int32_t{1}, int64_t{3}}}));
  key.put({{int32_t{1}, int64_t{4}, int32_t{5}, "x"}});
  key.put({{int32_t{1}, nullptr, nullptr, nullptr}});
  EXPECT_EQ(key.row(), (RowValue{{int32_t{1}, int64_t{7}, int32_t{5}, "x"}}));
  key.put(table.row(kFirst, {{int32_t{1}, int64_t{1}}}));
  EXPECT_EQ(key.row(), (RowValue{{int32_t{1}, int64_t{8}, int32_t{5}, "x"}}));
  EXPECT_EQ(key.remove(), Merged::Kind::kRemoved);
}

TEST_P(MergerTest, PartialAggregationNeverLeavesANullInANotNullColumn) {
  const model::Schema schema = model::SchemaBuilder()
                                   .column("k", DataType::integer())
                                   .column("a", DataType::string().not_null())
                                   .column("b", DataType::string())
                                   .primary_key({"k"})
                                   .build()
                                   .value();
  model::TableOptions with_deletes = options(MergeEngine::kAggregation);
  with_deletes.delete_behavior = DeleteBehavior::kAllow;
  TestTable table(schema, {3}, with_deletes);
  EXPECT_EQ(make_merger(table.rows, {.target_columns = {0, 2}}).code(), ErrorCode::kInvalidTargetColumn);
  Key key(table);
  key.put({{int32_t{1}, "old", "kept"}});
  key.use({.target_columns = {0, 1}});
  key.put({{int32_t{1}, "new", "ignored"}});
  key.remove();
  EXPECT_EQ(key.error.code, ErrorCode::kInvalidTargetColumn);
  EXPECT_EQ(key.row(), (RowValue{{int32_t{1}, "new", "kept"}}));
}

// What is no bitmap can't be merged; the error is one that clients don't answer with the same row again.
TEST_P(MergerTest, AggregationRefusesWhatIsNoBitmap) {
  const model::Schema schema =
      model::SchemaBuilder()
          .column("k", DataType::integer())
          .column("set", DataType::bytes(), std::nullopt, model::AggFunction{"rbm32", {}})
          .primary_key({"k"})
          .build()
          .value();
  TestTable table(schema, {2}, options(MergeEngine::kAggregation));
  Key key(table);
  key.put({{int32_t{1}, from_hex("3a30000000000000")}});
  key.put({{int32_t{1}, Buffer{1, 2, 3}}});
  EXPECT_EQ(key.error.code, ErrorCode::kUnknownServerError) << key.error.message;
  EXPECT_EQ(key.row(), (RowValue{{int32_t{1}, from_hex("3a30000000000000")}}));
}

// The server gives out ids: writes name their columns, and the inserted row gets the id in its place.
TEST_P(MergerTest, AutoIncrement) {
  for (const DataType& type : {DataType::integer(), DataType::big_int().not_null()}) {
    const model::Schema schema = model::SchemaBuilder()
                                     .column("k", DataType::string())
                                     .column("id", type)
                                     .column("v", DataType::string())
                                     .primary_key({"k"})
                                     .auto_increment("id")
                                     .build()
                                     .value();
    TestTable table(schema, {2, 3}, options());
    EXPECT_EQ(make_merger(table.rows, {}).error().code, ErrorCode::kInvalidTargetColumn);
    EXPECT_EQ(make_merger(table.rows, {.target_columns = {0, 1}}).error().code,
              ErrorCode::kInvalidTargetColumn);
    EXPECT_TRUE(make_merger(table.rows, {.target_columns = {0, 2}}).ok());
    MadeRows made;
    const auto id = [&](int64_t number) {
      return type.root == model::TypeRoot::kInteger ? format::Value(static_cast<int32_t>(number))
                                                    : format::Value(number);
    };
    const NewestRows rows(table.rows);
    const StoredRow row = with_next_id(rows, table.row({{"k", id(0), "v"}}), 300, made).value().row;
    EXPECT_EQ(table.values(row), (RowValue{{"k", id(300), "v"}}));
    const StoredRow old = with_next_id(rows, table.row(kFirst, {{"k", id(0)}}), 301, made).value().row;
    EXPECT_EQ(table.values(old), (RowValue{{"k", id(301), nullptr}}));
  }
}

}  // namespace
}  // namespace strom::kv
