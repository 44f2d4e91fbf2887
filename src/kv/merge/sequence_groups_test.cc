// What a table with sequence groups makes of late, partial and reordered writes.
#include "kv/merge/sequence_groups.h"

#include <algorithm>
#include <random>

#include <gtest/gtest.h>

#include "kv/rows_testing.h"

namespace strom::kv {
namespace {

// One key of a table (id, a, a_at, b, b_day, b_n, other), whose groups are a_at: a and b_day, b_n: b.
class GroupedKey {
 public:
  explicit GroupedKey(model::KvFormat format) : table_(schema(), {7}, {.kv_format = format}) {}

  Result<Merged::Kind> put(format::RowValue values, const MergeRequest& request = {}) {
    const auto merger = STROM_TRY(make_merger(table_.rows, request, groups()));
    const StoredRow row = table_.row(std::move(values));
    STROM_TRY(NewestRows(table_.rows).split(row, made_.new_fields));
    return take(STROM_TRY(merger->put(row_, row, made_)));
  }
  Result<Merged::Kind> remove(const MergeRequest& request = {}) {
    const auto merger = STROM_TRY(make_merger(table_.rows, request, groups()));
    return take(STROM_TRY(merger->remove(row_, made_)));
  }
  format::RowValue row() const { return row_ ? table_.values(*row_) : format::RowValue(); }

 private:
  static model::Schema schema() {
    model::SchemaBuilder builder;
    for (const char* name : {"id", "a", "a_at", "b", "b_day", "b_n", "other"})
      builder.column(name, model::DataType::integer());
    return builder.primary_key({"id"}).build().value();
  }
  static std::vector<model::SequenceGroup> groups() { return {{{2}, {1}}, {{4, 5}, {3}}}; }

  Merged::Kind take(const Merged& merged) {
    if (merged.kind == Merged::Kind::kRow) row_ = merged.row;
    if (merged.kind == Merged::Kind::kRemoved) row_.reset();
    return merged.kind;
  }

  TestTable table_;
  std::optional<StoredRow> row_;
  MadeRows made_;
};

TEST(SequenceGroups, WriteAGroupOnlyWithACurrentSequence) {
  GroupedKey key(model::KvFormat::kCompacted);
  EXPECT_EQ(key.put({{1, 10, 5, 20, nullptr, nullptr, 7}}).value(), Merged::Kind::kRow);
  EXPECT_EQ(key.row(), (format::RowValue{{1, 10, 5, nullptr, nullptr, nullptr, 7}}));
  EXPECT_EQ(key.put({{1, 11, 4, 21, nullptr, nullptr, 7}}).value(), Merged::Kind::kUnchanged);
  EXPECT_EQ(key.put({{1, 10, 5, nullptr, nullptr, nullptr, 7}}).value(), Merged::Kind::kUnchanged);
  EXPECT_EQ(key.put({{1, nullptr, 5, 22, nullptr, -3, nullptr}}).value(), Merged::Kind::kRow);
  EXPECT_EQ(key.row(), (format::RowValue{{1, nullptr, 5, 22, nullptr, -3, nullptr}}));
  EXPECT_EQ(key.put({{1, 12, 1, 23, 0, 0, 8}}, {.overwrite = true}).value(), Merged::Kind::kRow);
  EXPECT_EQ(key.row(), (format::RowValue{{1, 12, 1, 23, 0, 0, 8}}));
  EXPECT_EQ(key.remove().value(), Merged::Kind::kRemoved);
  EXPECT_EQ(key.put({{1, 13, 0, 24, 9, 9, 9}}, {.target_columns = {0, 1, 2}}).value(), Merged::Kind::kRow);
  EXPECT_EQ(key.row(), (format::RowValue{{1, 13, 0, nullptr, nullptr, nullptr, nullptr}}));
}

TEST(SequenceGroups, RefusePartOfAGroupAndPartialDeletes) {
  GroupedKey key(model::KvFormat::kCompacted);
  const format::RowValue row{{1, 1, 1, 1, 1, 1, 1}};
  for (const std::vector<int32_t>& targets : {std::vector{0, 1}, {0, 2}, {0, 3, 4}})
    EXPECT_EQ(key.put(row, {.target_columns = targets}).code(), ErrorCode::kInvalidTargetColumn);
  ASSERT_TRUE(key.put(row).ok());
  EXPECT_EQ(key.remove({.target_columns = {0, 1, 2}}).code(), ErrorCode::kInvalidTargetColumn);
  EXPECT_EQ(key.row(), row);
}

TEST(SequenceGroups, GiveOneRowForEveryOrderOfWrites) {
  for (unsigned seed = 1; seed <= 200; ++seed) {
    std::mt19937 random(seed);
    std::vector<int32_t> first{-300, -1, 0, 2, 128, 70'000};
    std::vector<int32_t> second{0, 1, 2, 3, 4, 5};
    std::ranges::shuffle(first, random);
    std::ranges::shuffle(second, random);
    GroupedKey key(seed % 2 == 0 ? model::KvFormat::kCompacted : model::KvFormat::kIndexed);
    for (size_t i = 0; i < first.size(); ++i) {
      const format::RowValue row{
          {1, first[i] + 1, first[i], second[i], second[i] / 3, second[i] % 3, nullptr}};
      if (random() % 2 == 0) {
        ASSERT_TRUE(key.put(row).ok());
        continue;
      }
      ASSERT_TRUE(key.put(row, {.target_columns = {0, 3, 4, 5}}).ok());
      ASSERT_TRUE(key.put(row, {.target_columns = {0, 1, 2}}).ok());
    }
    EXPECT_EQ(key.row(), (format::RowValue{{1, 70'001, 70'000, 5, 1, 2, nullptr}})) << "seed " << seed;
  }
}

}  // namespace
}  // namespace strom::kv
