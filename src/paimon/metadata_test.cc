// The pure parts: types, directory names, bounds and the compaction policy.
#include <cmath>
#include <random>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "paimon/compaction_policy.h"
#include "paimon/partition_path.h"
#include "paimon/statistics.h"
#include "paimon/types.h"

namespace strom::paimon {
namespace {

using model::DataType;

TEST(PaimonTypes, NestedFieldsFollowTheirColumn) {
  const DataType type = DataType::map(
      DataType::string(),
      DataType::row({{"a", DataType::decimal(5, 1).not_null()}, {"b", DataType::array(DataType::time(3))}}));
  int32_t highest = 4;
  const Json json = type_to_json(type, highest);
  EXPECT_EQ(json, Json::parse(R"json({"type":"MAP","key":"STRING","value":{"type":"ROW","fields":[
      {"id":5,"name":"a","type":"DECIMAL(5, 1) NOT NULL"},
      {"id":6,"name":"b","type":{"type":"ARRAY","element":"TIME(0)"}}]}})json"));
  EXPECT_TRUE(same_type(type_from_json(json).value(), type));
  for (const char* unknown : {"VARIANT", "DECIMAL(99, 1)", "ARRAY", "CHAR(-1)", "CHAR(#)", ""})
    EXPECT_EQ(type_from_json(unknown), std::nullopt) << unknown;
}

TEST(PaimonPartitions, DirectoriesAreSpelledAsInJava) {
  const std::tuple<DataType, format::Value, const char*> cases[] = {
      {DataType::string(), "a/b=c d", "a%2Fb%3Dc d"},
      {DataType::string(), " ", "__DEFAULT_PARTITION__"},
      {DataType::tiny_int(), int8_t{-5}, "-5"},
      {DataType::boolean(), true, "true"},
      {DataType::float64(), 1e10, "1.0E10"},
      {DataType::float32(), -INFINITY, "-Infinity"},
      {DataType::bytes(), from_hex("41ffe282c3bceda080"), "A\uFFFD\uFFFDü\uFFFD"},
      {DataType::date(), -1, "1969-12-31"},
      {DataType::time(3), 45'296'789, "12%3A34%3A56"},
      {DataType::timestamp(6), format::Timestamp{-1, 500'000}, "1969-12-31 23%3A59%3A59.999500"},
      {DataType::timestamp_ltz(0), format::Timestamp{1000}, "1970-01-01 00%3A00%3A01"},
  };
  for (const auto& [type, value, name] : cases) {
    TableSchema schema{.partition_keys = {"p"}};
    schema.add_field("p", type, std::nullopt);
    const Buffer partition = encode_binary_row(schema.row_type({"p"}), {value}).value();
    EXPECT_EQ(bucket_path(schema, {partition, 3}).value(), fmt::format("p={}/bucket-3", name));
  }
}

TEST(PaimonStatistics, TruncatedBoundsEncloseTheValue) {
  const DataType type = DataType::row({{"s", DataType::string()}});
  const char* characters[] = {"a", "\x7f", "ü", "ÿ", "\ud7ff", "\uffff", "\U0010ffff"};
  std::mt19937_64 random(1);
  for (int i = 0; i < 500; ++i) {
    std::string text;
    for (uint64_t length = random() % 6; length > 0; --length) text += characters[random() % 7];
    const columnar::ColumnStatistics column{.null_count = 0, .min = text, .max = text};
    const Statistics stored = encode_statistics(type, {&column, 1}, 1, 3).value();
    const format::Value min = decode_binary_row(type, stored.min).value()[0];
    const format::Value max = decode_binary_row(type, stored.max).value()[0];
    ASSERT_EQ(min.is_null(), max.is_null());
    ASSERT_FALSE(min.is_null() && text.starts_with('a'));
    if (min.is_null()) continue;
    EXPECT_LE(min.get<std::string>(), text);
    EXPECT_GE(max.get<std::string>(), text);
    EXPECT_NO_THROW(Json(max.get<std::string>()).dump());  // valid UTF-8
  }
}

TEST(PaimonStatistics, NanHidesTheBounds) {
  const DataType type = DataType::row({{"d", DataType::float64()}});
  const columnar::ColumnStatistics column{.null_count = 1, .nan_count = 1, .min = 1.0, .max = 2.0};
  const Statistics stored = encode_statistics(type, {&column, 1}, 4, 16).value();
  EXPECT_TRUE(decode_binary_row(type, stored.max).value()[0].is_null());
  EXPECT_EQ(stored.null_counts[0], 1);
}

DataFilePtr sized_file(int64_t bytes, int32_t level, int64_t sequence) {
  return std::make_shared<const DataFile>(DataFile{.bytes = bytes, .max_sequence = sequence, .level = level});
}

// Replaces the inputs with one file, and returns its size.
int64_t simulate_rewrite(DataFiles& files, const DataFiles& inputs, int32_t level) {
  int64_t bytes = 0;
  for (const DataFilePtr& file : inputs) bytes += file->bytes;
  *std::ranges::find(files, inputs[0]) = sized_file(bytes, level, inputs[0]->max_sequence);
  std::erase_if(files, [&](const DataFilePtr& file) { return std::ranges::count(inputs, file) > 0; });
  return bytes;
}

TEST(PaimonCompactionPolicy, BoundsFilesAndWriteAmplification) {
  const TableOptions options{.target_file_bytes = 128 << 20, .levels = 6};
  std::mt19937_64 random(1);
  DataFiles runs;
  DataFiles log;
  int64_t written = 0;
  int64_t merged = 0;
  int64_t concatenated = 0;
  for (int64_t round = 0; round < 10'000; ++round) {
    const auto bytes = static_cast<int64_t>(500 + random() % 1000);
    written += bytes;
    runs.push_back(sized_file(bytes, 0, round));
    log.push_back(runs.back());
    if (const auto picked = pick_sorted_runs(runs, options)) {
      ASSERT_GT(picked->level, 0);
      ASSERT_EQ(picked->is_full, picked->inputs.size() == runs.size());
      merged += simulate_rewrite(runs, picked->inputs, picked->level);
    }
    for (const DataFiles& group : pick_neighbours(log, options))
      concatenated += simulate_rewrite(log, group, 0);
    ASSERT_LT(runs.size(), 5U);
    ASSERT_LT(log.size(), 30U);
  }
  EXPECT_LT(merged, 30 * written);
  EXPECT_LT(concatenated, 9 * written);
}

}  // namespace
}  // namespace strom::paimon
