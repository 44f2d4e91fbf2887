// A KeySet answers as a std::set of the same keys does, and the bounds of a footer never rule out a stored
// key.
#include "columnar/key_set.h"

#include <random>
#include <set>

#include <arrow/api.h>
#include <gtest/gtest.h>

#include "columnar/parquet_columns.h"
#include "columnar/parquet_writer.h"
#include "lake/memory_store_testing.h"

namespace strom::columnar {
namespace {

using SetKey = std::pair<int32_t, std::string>;

SchemaPtr set_key_schema() {
  return arrow::schema({with_field_id(arrow::field("n", arrow::int32()), 1),
                        with_field_id(arrow::field("s", arrow::utf8()), 2)});
}

// The arrays start at an offset, as those of a sliced log batch do.
Batch set_key_batch(const std::vector<SetKey>& keys) {
  arrow::Int32Builder numbers;
  arrow::StringBuilder texts;
  EXPECT_TRUE(numbers.Append(0).ok() && texts.Append("skipped").ok());
  for (const auto& [number, text] : keys) EXPECT_TRUE(numbers.Append(number).ok() && texts.Append(text).ok());
  return arrow::RecordBatch::Make(set_key_schema(), std::ssize(keys) + 1,
                                  {numbers.Finish().ValueOrDie(), texts.Finish().ValueOrDie()})
      ->Slice(1);
}

class KeySetTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(initialize_arrow().ok());
    const char* given = std::getenv("STROM_SEED");
    seed = given != nullptr ? std::strtoull(given, nullptr, 10) : 1;
    random.seed(seed);
  }

  std::vector<SetKey> random_keys(size_t count) {
    const std::vector<std::string> texts{
        "", "a", "A", std::string("a\0", 2), "é", "zz", "longer than 12 bytes"};
    std::vector<SetKey> keys(count);
    for (SetKey& key : keys)
      key = {static_cast<int32_t>(random() % 600) - 300, texts[random() % texts.size()]};
    return keys;
  }

  uint64_t seed = 0;
  std::mt19937_64 random;
};

TEST_F(KeySetTest, ProbesAndBoundsMatchAModel) {
  SCOPED_TRACE(fmt::format("STROM_SEED={}", seed));
  for (const size_t count : {0U, 1U, 2U, 7U, 100U, 3000U}) {
    KeySet set(set_key_schema());
    std::set<SetKey> model;
    for (int batch = 0; batch < 2; ++batch) {
      const std::vector<SetKey> keys = random_keys(count);
      model.insert(keys.begin(), keys.end());
      ASSERT_TRUE(set.add(set_key_batch(keys)).ok());
    }
    set.build_index();
    std::vector<SetKey> probed = random_keys(2000);
    std::copy_n(model.begin(), std::min<size_t>(model.size(), 100), probed.begin());
    std::vector<KeyValues> rows(2);
    for (const auto& [number, text] : probed) {
      rows[0].integers.push_back(number);
      rows[1].bytes.emplace_back(text);
    }
    std::array<bool, 2000> absent{};
    absent.fill(true);
    set.probe(rows, 1, 1990, absent.data());
    for (size_t row = 0; row < probed.size(); ++row)
      ASSERT_EQ(!absent[row], row >= 1 && row < 1990 && model.contains(probed[row])) << row;

    for (size_t row = 0; row < 400; row += 2) {
      const auto [low, high] = std::minmax(probed[row].first, probed[row + 1].first);
      const std::string& least = probed[row].second;
      const std::vector<KeyBounds> bounds{{low, high}, {least, format::Value()}};
      const auto is_inside = [&](const SetKey& key) {
        return key.first >= low && key.first <= high && key.second >= least;
      };
      ASSERT_EQ(set.may_intersect(bounds), std::ranges::any_of(model, is_inside)) << row;
    }
  }
}

TEST_F(KeySetTest, RefusesNullsAndOtherTypes) {
  const auto column = [](const std::shared_ptr<arrow::DataType>& type) {
    return arrow::RecordBatch::Make(arrow::schema({arrow::field("k", type)}), 1,
                                    {arrow::MakeArrayOfNull(type, 1).ValueOrDie()});
  };
  const Batch nulls = column(arrow::int32());
  EXPECT_EQ(KeySet(nulls->schema()).add(nulls).code(), ErrorCode::kCorruptRecord);
  const Batch numbers = set_key_batch({{1, ""}})->SelectColumns({0}).ValueOrDie();
  EXPECT_EQ(KeySet(column(arrow::int64())->schema()).add(numbers).code(), ErrorCode::kCorruptRecord);
}

// Parquet's writer omits the statistics of very long values.
TEST_F(KeySetTest, AFileWithoutStatisticsMayHaveAnyKey) {
  lake::MemoryStore store;
  const auto may_have = [&](const std::vector<SetKey>& stored, const SetKey& changed) {
    ParquetWriter writer(store, set_key_schema(), [&] { return "/t/" + store.uuid(); });
    EXPECT_TRUE(writer.write(set_key_batch(stored)).ok());
    const ParquetFile written = writer.finish().value().front();
    const PlainFile file{written.path, written.bytes, written.rows, [] { return ColumnRules(); }};
    const FileColumns found = file_columns(store, file, set_key_schema()->fields(), {0, 1}).value().value();
    std::vector<KeyBounds> bounds;
    bounds.reserve(found.columns.size());
    for (const FileColumn& column : found.columns) bounds.push_back({column.min, column.max});
    KeySet set(set_key_schema());
    EXPECT_TRUE(set.add(set_key_batch({changed})).ok());
    return set.may_intersect(bounds);
  };
  const std::string huge(10'000, 'z');
  EXPECT_TRUE(may_have({{-1, "a"}, {1, "é"}}, {-1, "z"}));
  EXPECT_FALSE(may_have({{-1, "a"}, {1, "z"}}, {0, "é"}));
  EXPECT_FALSE(may_have({{-1, "a"}, {1, huge}}, {2, huge}));
  EXPECT_TRUE(may_have({{-1, "a"}, {1, huge}}, {1, huge}));
}

}  // namespace
}  // namespace strom::columnar
