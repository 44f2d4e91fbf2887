// A scan reads only the manifests that may list its partitions, and plans the same splits as without pruning.
#include <random>

#include <gtest/gtest.h>

#include "lake/memory_store_testing.h"
#include "paimon/catalog.h"
#include "paimon/manifest_writer.h"
#include "paimon/scan.h"

namespace strom::paimon {
namespace {

// Writes manifests of a table that is partitioned by `p`. Their data files do not exist, and each has a
// different number of rows, by which the splits are compared.
class PaimonManifestPruning : public testing::Test {
 protected:
  PaimonManifestPruning() {
    model::SchemaBuilder columns;
    columns.column("id", model::DataType::big_int()).column("p", model::DataType::big_int());
    info = {.path = {"db", "t"}, .schema = columns.build().value(), .bucket_count = 1};
    info.partition_keys = {"p"};
    const auto catalog = open_catalog({{"warehouse", "/lake"}}, store).value();
    EXPECT_TRUE(catalog->create_table(info.path, info.descriptor(), false).ok());
    schema = directory.latest_schema().value();
  }

  ManifestEntry add(int64_t partition) {
    DataFile file{.location = {encode_binary_row(schema->row_type({"p"}), {partition}).value(), 0}};
    file.rows = ++files_added;
    file.name = fmt::format("data-{}.parquet", file.rows);
    live.emplace(file.rows, partition);
    return {true, std::make_shared<const DataFile>(std::move(file))};
  }

  void commit(const ManifestEntries& entries) {
    ManifestWriter writer(directory, *schema, files);
    const Manifests delta = writer.write(entries).value();
    snapshot.base_list = writer.write_list(manifests).value().name;
    snapshot.delta_list = writer.write_list(delta).value().name;
    manifests.insert(manifests.end(), delta.begin(), delta.end());
  }

  // Through a new directory, which has cached nothing. Returns the number of requests.
  int64_t check_plan(int64_t min, int64_t max) {
    const int64_t before = store.requests;
    const auto reader = std::make_shared<TableDirectory>(store, directory.root());
    const auto splits = plan_scan(reader, info, snapshot, {{"p", min, max}}).value();
    std::map<int64_t, int64_t> planned;
    for (const columnar::Split& split : splits) planned[split.rows] = split.partition[0].get<int64_t>();
    auto wanted = live;
    std::erase_if(wanted, [&](const auto& file) { return file.second < min || file.second > max; });
    EXPECT_EQ(planned, wanted);
    return store.requests - before;
  }

  lake::MemoryStore store;
  model::TableInfo info;
  TableDirectory directory{store, "/lake/db.db/t"};
  TableSchemaPtr schema;
  NewFiles files{store};
  Manifests manifests;
  Snapshot snapshot;
  int64_t files_added = 0;
  std::map<int64_t, int64_t> live;  // the partition of each file, by its rows
};

TEST_F(PaimonManifestPruning, OnePartitionCostsTheSameAtTenTimesTheManifests) {
  for (int64_t partition = 0; partition < 2; ++partition) commit({add(partition)});
  const int64_t requests = check_plan(1, 1);
  for (int64_t partition = 2; partition < 20; ++partition) commit({add(partition)});
  EXPECT_EQ(check_plan(1, 1), requests);
  EXPECT_EQ(check_plan(0, 19), requests + 19);
}

TEST_F(PaimonManifestPruning, ALargeCommitIsSplitByPartition) {
  ManifestEntries entries;
  for (int64_t i = 0; i < 2100; ++i) entries.push_back(add(i * 37 % 300));
  commit(entries);
  ASSERT_EQ(manifests.size(), 2U);
  EXPECT_EQ(check_plan(0, 0), check_plan(0, 299) - 1);
  const auto read = directory.read_live_files(manifests).value();
  for (const auto& [bucket, in_bucket] : read)
    EXPECT_TRUE(std::ranges::is_sorted(in_bucket, {}, &DataFile::rows));
}

TEST_F(PaimonManifestPruning, OnlyTheManifestsThatWereReadCountAsCached) {
  constexpr size_t kFiles = 100;
  for (int64_t partition = 0; partition < 2; ++partition) {
    ManifestEntries entries;
    while (entries.size() < kFiles) entries.push_back(add(partition));
    commit(entries);
  }
  const auto reader = std::make_shared<TableDirectory>(store, directory.root());
  for (int64_t last = 0; last < 2; ++last) {
    const size_t before = reader->cached_bytes();
    ASSERT_TRUE(plan_scan(reader, info, snapshot, {{"p", int64_t{0}, last}}).ok());
    EXPECT_GT(reader->cached_bytes(), before + kFiles * sizeof(DataFile));
    EXPECT_LT(reader->cached_bytes(), before + kFiles * 1400);
  }
}

TEST_F(PaimonManifestPruning, SkippedDeletesRevealNoFiles) {
  std::mt19937_64 random(1);
  const auto partition = [&] { return static_cast<int64_t>(random() % 12) - 6; };
  ManifestEntries added;
  for (int round = 0; round < 40; ++round) {
    ManifestEntries entries;
    if (!added.empty() && random() % 2 == 0) {
      std::swap(added[random() % added.size()], added.back());
      entries.push_back({false, added.back().file});
      live.erase(added.back().file->rows);
      added.pop_back();
    }
    while (entries.empty() || random() % 2 == 0) entries.push_back(added.emplace_back(add(partition())));
    commit(entries);
    const int64_t min = partition();
    check_plan(min, min + static_cast<int64_t>(random() % 3));
  }
}

}  // namespace
}  // namespace strom::paimon
