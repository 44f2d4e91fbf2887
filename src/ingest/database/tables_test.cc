// Tests of the pure rules for tables: key types, work tables, lists of problems and the tally of rows.
#include <random>

#include <gtest/gtest.h>

#include "ingest/database/key_types.h"
#include "ingest/database/log_repair.h"
#include "ingest/work_tables.h"
#include "model/problem_list.h"

namespace strom::ingest::database {
namespace {

// Random keys come back from their substitutes, so no two share one.
TEST(KeyTypes, SubstitutesLoseNothing) {
  using model::DataType;
  std::mt19937_64 random(1);
  for (int i = 0; i < 2000; ++i) {
    const uint64_t bits = random();
    // The cleared bit of the exponent rules out NaN, of which the sources have only one.
    const auto real = std::bit_cast<double>(bits & ~(uint64_t{1} << 52));
    const std::string text(bits % 3, static_cast<char>(bits % 128));
    const std::pair<DataType, format::Value> keys[] = {
        {DataType::boolean(), bits % 2 == 0},
        {DataType::tiny_int(), static_cast<int8_t>(bits)},
        {DataType::small_int(), static_cast<int16_t>(bits)},
        {DataType::float32(), std::bit_cast<float>(static_cast<uint32_t>(bits) & ~(1U << 23))},
        {DataType::float64(), real},
        {DataType::timestamp_ltz(), format::Timestamp{static_cast<int64_t>(bits >> 20), 1000}},
        {DataType::array(DataType::string()), format::ArrayValue{{text, nullptr, "null"}}},
        {DataType::array(DataType::big_int()), format::ArrayValue{{static_cast<int64_t>(bits)}}}};
    for (const auto& [type, key] : keys) {
      format::Value value = key;
      substitute_key(value, type);
      ASSERT_TRUE(restore_key(value, type).ok()) << key;
      ASSERT_EQ(value, key);
    }
  }
}

// The totals equal those of a map, whether or not the hashes went through the file.
TEST(RowTally, CountsDuplicatesOnBothSides) {
  for (uint32_t seed = 0; seed < 20; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    RowTally tally(1 + seed);
    std::map<int32_t, int64_t> balances;
    const auto hash = [](int32_t number) { return hash_row({{number}}, std::array{size_t{0}}); };
    for (int i = 0; i < 2000; ++i) {
      const auto number = static_cast<int32_t>(random() % 500);
      const auto side = static_cast<RowTally::Side>(random() % 2);
      balances[number] += side == RowTally::Side::kSource ? 1 : -1;
      ASSERT_TRUE(tally.add(side, std::array{hash(number)}).ok());
    }
    RowTally::Totals expected;
    for (const auto& [number, balance] : balances) {
      (balance > 0 ? expected.missing : expected.extra) += std::abs(balance);
      if (balance > 0) expected.missing_rows[hash(number)] = balance;
    }
    const RowTally::Totals totals = tally.finish(500).value();
    EXPECT_EQ(totals.missing, expected.missing);
    EXPECT_EQ(totals.extra, expected.extra);
    EXPECT_EQ(totals.missing_rows, expected.missing_rows);
  }
}

// Text that moves to a neighbouring column, or becomes null, gives another row.
TEST(RowTally, HashesSeparateColumns) {
  const std::array<size_t, 2> both{0, 1};
  EXPECT_NE(hash_row({{"ab", "c"}}, both), hash_row({{"a", "bc"}}, both));
  EXPECT_NE(hash_row({{"", nullptr}}, both), hash_row({{nullptr, ""}}, both));
}

// Without consent or a truncation, no repair loses more rows than the limit allows, or any kept row. No
// repair ends while rows are missing.
TEST(LogRepair, NeitherWipesNorOverlooksRows) {
  std::mt19937 random(1);
  const auto count = [&] { return std::array{0, 1, 150, 5000, 900'000}[random() % 5]; };
  for (int i = 0; i < 5000; ++i) {
    RowTally::Totals found{.target_rows = count(), .missing = count(), .extra = count()};
    found.target_rows += found.extra;
    const bool keeps_rows = random() % 2 == 0;
    const model::PipelineRules rules{.auto_repair = random() % 2 == 0};
    const LogRepair repair =
        choose_log_repair(found, {.reason = "x", .redefined = random() % 2 == 0}, rules, keeps_rows);
    ASSERT_EQ(repair == LogRepair::kNothing, found.missing == 0) << i;
    ASSERT_TRUE(rules.auto_repair || repair == LogRepair::kNothing || repair == LogRepair::kStop) << i;
    if (repair != LogRepair::kRecreate) continue;
    ASSERT_TRUE(!keeps_rows || found.extra == 0) << i;
    ASSERT_LE(found.extra - found.missing, std::max<int64_t>(100, found.target_rows / 10)) << i;
  }
}

// A name alone does not make a work table.
TEST(WorkTables, NeedAnOriginal) {
  const std::string longest(64, 'x');
  const model::Pipeline pipeline{
      .name = "p", .from = "mysql://u@localhost/db", .include = {"*", "_named_old"}, .exclude = {"secret"}};
  const auto is_skipped = [&](const std::string& name) {
    std::vector<SourceTable> tables;
    for (const std::string& table : std::vector<std::string>{name, "t", "named", "owned", longest})
      tables.push_back({.name = {"db", table}, .id = table});
    mark_work_tables(tables, pipeline, {{"db._owned_old", "_owned_old"}, {"db.dropped", "dropped"}});
    return !tables.front().skipped.empty();
  };
  for (const char* name : {"_t_gho", "_t_ghc", "_t_del", "_t_20260102030405_del", "_t_new", "___t_old",
                           "_secret_gho", "_dropped_new"})
    EXPECT_TRUE(is_skipped(name)) << name;
  EXPECT_TRUE(is_skipped("_" + longest.substr(1)));
  EXPECT_TRUE(is_skipped("_" + longest.substr(5) + "_gho"));
  for (const char* name : {"t_old", "_t", "_t_news", "_other_old", "_named_old", "_owned_old", "_", "__new"})
    EXPECT_FALSE(is_skipped(name)) << name;
}

// A rare cause and all counts are at the start, however long the list is.
TEST(ProblemList, CountsComeFirst) {
  model::ProblemList problems;
  for (int i = 0; i < 999; ++i) problems.add({.text = std::string(1000, 'x'), .cause = "common"});
  problems.add({.text = "table t is odd", .cause = "rare"});
  const std::string text = problems.error("refused").message;
  EXPECT_TRUE(text.starts_with("refused:\n  - 999 tables: common (listed below)\n  - table t is odd\n"));
  EXPECT_TRUE(text.ends_with("\n  and 898 more"));
}

}  // namespace
}  // namespace strom::ingest::database
