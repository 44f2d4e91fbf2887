// What the compactions of a large primary-key bucket read and write.
#include "paimon/compaction.h"

#include "paimon/table_fixture_testing.h"
#include "paimon/table_head.h"

namespace strom::paimon::table_tests {
namespace {

constexpr int64_t kKeys = 400'000;

class PaimonCompaction : public PaimonTable, public testing::WithParamInterface<int> {
 protected:
  void SetUp() override {
    random.seed(static_cast<uint64_t>(GetParam()));
    create(Kind::kPrimaryKey,
           {{"paimon.target-file-size", "20kb"}, {"paimon.num-sorted-run.compaction-trigger", "3"}}, 1);
    const std::vector<Change> first = random_changes(kKeys, kKeys);
    ASSERT_DONE(prepare(*table, first, WriteMode::kChanges, kKeys / 4).value()->commit("o"));
    apply(first);
    ASSERT_DONE(maintain());
  }

  // Also checks that each level above 0 is a sorted run.
  std::map<int32_t, DataFiles> levels() {
    TableDirectory directory(store, kRoot);
    TableHead head;
    EXPECT_TRUE(head.refresh(directory).ok());
    const LiveFiles live = directory.read_live_files(head.manifests(directory).value()).value();
    const TableSchemaPtr schema = directory.latest_schema().value();
    std::map<int32_t, DataFiles> found;
    for (const DataFilePtr& file : live.begin()->second) found[file->level].push_back(file);
    for (const auto& [level, run] : found)
      EXPECT_TRUE(level == 0 || sorted_runs(*schema, run).value().size() == 1);
    // Scans need that to hide old rows by their positions.
    for (const DataFilePtr& file : live.begin()->second) {
      const DataFiles others = overlapping_files(*schema, live.begin()->second, {file}).value();
      for (const DataFilePtr& other : others)
        EXPECT_TRUE(other->level <= file->level || other->max_sequence < file->min_sequence);
    }
    return found;
  }

  // The compaction is told to stop after `steps` questions. Returns the files of the oldest run that it
  // replaced.
  size_t change_and_compact(int steps) {
    std::vector<Change> changes = random_changes(6000, kKeys);
    // With ascending inserts, the updates are a small part of the newer runs.
    for (int i = 0; GetParam() % 2 == 1 && i < 6000; ++i) changes.push_back({next_key++, "new"});
    EXPECT_TRUE(prepare(*table, changes, WriteMode::kChanges, changes.size()).value()->commit("o").ok());
    apply(changes);
    const DataFiles oldest = levels().rbegin()->second;
    EXPECT_TRUE(table->refresh().ok());
    if (const auto compaction = table->compact([&] { return steps-- <= 0; }).value()) {
      EXPECT_TRUE(compaction->commit("o").ok());
    }
    return files_except(oldest, levels().rbegin()->second).size();
  }

  int64_t next_key = kKeys;
};
INSTANTIATE_TEST_SUITE_P(Seeds, PaimonCompaction, testing::Range(0, 2));

TEST_P(PaimonCompaction, AFullMergeEndsWithARangeOfKeysOnceItsTimeIsUp) {
  // A file ends only with a batch, so a range has two or three of them.
  ASSERT_GE(levels().rbegin()->second.size(), 12U);
  size_t replaced = 0;
  for (int round = 0; round < 20; ++round) {
    const size_t files = change_and_compact(1 + static_cast<int>(random() % 2));
    EXPECT_LE(files, 6U) << round;
    replaced += files;
    if (round % 10 == 8) ASSERT_EQ(read(), expected) << round;
  }
  EXPECT_GT(replaced, 0U);
  // With time for all ranges, one run remains.
  for (int round = 0; round == 0 || levels().size() > 1; ++round) {
    ASSERT_LT(round, 20);
    change_and_compact(1000);
  }
  EXPECT_EQ(read(), expected);
  int64_t records = 0;
  const std::map<int32_t, DataFiles> merged = levels();
  for (const DataFilePtr& file : merged.begin()->second) records += file->rows;
  EXPECT_EQ(records, std::ssize(expected));
  ASSERT_DONE(maintain());
  expect_no_orphans();
}

// Random keys must be sorted, which takes a second pass over the runs beyond the fan-in.
TEST_F(PaimonTable, AFirstCopyReadsNothingAndItsMergeChecksAndMergesEachFileOnce) {
  create(Kind::kPrimaryKey, {}, 1);
  for (int round = 0; round < 5; ++round) {
    const std::vector<Change> changes = random_changes(100'000, INT64_MAX);
    ASSERT_DONE(prepare(*table, changes, WriteMode::kChanges, changes.size()).value()->commit("o"));
  }
  EXPECT_EQ(store.range_bytes, 0U);
  size_t bytes = 0;
  for (const std::string& path : store.paths())
    bytes += path.contains("/data-") ? store.read(path).value()->size() : 0;
  ASSERT_DONE(maintain());
  EXPECT_GT(store.range_bytes, bytes / 2);
  EXPECT_LT(store.range_bytes, bytes * 9 / 4);
}

}  // namespace
}  // namespace strom::paimon::table_tests
