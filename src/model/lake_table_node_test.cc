// The node of a table's lake snapshots: Fluss's layouts, and what commits keep of it.
#include "model/lake_table_node.h"

#include <random>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "model/lake_lineage.h"
#include "model/lake_rebase.h"

namespace strom::model {
namespace {

using ::testing::ElementsAre;

TEST(LakeTableNode, ReadsAndWritesTheLayoutOfFluss) {
  const std::string json = R"({"version":2,"lake_snapshots":[{"snapshot_id":9,"tiered_offsets":"a",)"
                           R"("readable_offsets":"b"},{"snapshot_id":-4,"tiered_offsets":"c"}]})";
  const LakeTableNode node = LakeTableNode::parse_json(json).value();
  EXPECT_EQ(node.to_json(), json);
  EXPECT_EQ(node.latest()->id, -4);
  EXPECT_EQ(node.latest_readable()->id, 9);
  EXPECT_THAT(node.files_dropped_by(node.with({5, "c", "c"}, std::nullopt, Timestamp(1))),
              ElementsAre("a", "b"));
  EXPECT_FALSE(LakeTableNode::parse_json(R"({"version":2,"lake_snapshots":[{"snapshot_id":9}]})").ok());
}

TEST(LakeTableNode, RemembersWhetherAnyLossLeftChangesOnlyInTheLake) {
  std::mt19937 random(1);
  for (int run = 0; run < 100; ++run) {
    LakeTableNode node;
    bool outlived = false;
    int64_t losses = 0;
    for (int step = 0; step < 40; ++step) {
      if (random() % 4 == 0) {
        node.add_prepared({.name = "f", .losses = losses});
        node = node.with({step, "f", "f"}, std::nullopt, Timestamp(1));
      } else {
        const bool intact = random() % 30 != 0;
        outlived = outlived || (!intact && node.latest() != nullptr);
        node.add_loss(intact);
        ++losses;
      }
      node = LakeTableNode::parse_json(node.to_json()).value();
      ASSERT_EQ(node.losses(), losses);
      ASSERT_EQ(node.may_outlive_state(), outlived);
      if (random() % 10 != 0) continue;
      node = rebased_lake_node(node, "remote", {"db", "t"}, TableId(1));
      losses = node.losses();
      ASSERT_EQ(node.may_outlive_state(), outlived);
    }
  }
}

TEST(LakeTableNode, ARemovalHasTheCountOfItsRegisteredRound) {
  LakeTableNode node;
  const auto prepare = [&node](int64_t id, int64_t rows) {
    const std::string name =
        offsets_file_stem(1, node.prepared_count + 1, "00000000-0000-4000-8000-000000000000") + ".offsets";
    node.add_prepared({.name = name, .removal_id = id, .removed_rows = rows});
    node.removal = PreparedRemoval{id, rows, node.prepared_count, Timestamp(1)};
    return name;
  };
  const std::string winner = prepare(7, 2);
  prepare(7, 3);
  EXPECT_EQ(node.removed_rows(7), std::nullopt);
  node.complete_removal(winner);
  EXPECT_EQ(node.removal, (PreparedRemoval{7, 2, 1, Timestamp(1), true}));
  prepare(8, 5);
  EXPECT_EQ(node.removed_rows(7), 2);
  EXPECT_EQ(node.removed_rows(8), std::nullopt);
  EXPECT_EQ(LakeTableNode::parse_json(node.to_json()).value(), node);
}

TEST(LakeTableNode, SumsEachCompletedRemovalThatLeavesTheLogsOnce) {
  std::mt19937 random(1);
  LakeTableNode node;
  DeletedRows expected;
  for (int64_t id = 1; id <= 100; ++id) {
    const bool drops_partitions = random() % 3 == 0;
    const auto rows = static_cast<int64_t>(1 + (random() % 9));
    const std::string name =
        offsets_file_stem(1, node.prepared_count + 1, "00000000-0000-4000-8000-000000000000") + ".offsets";
    node.add_prepared(
        {.name = name, .removal_id = id, .removed_rows = rows, .drops_partitions = drops_partitions});
    node.removal = PreparedRemoval{id, rows, node.prepared_count, Timestamp(id)};
    node = LakeTableNode::parse_json(node.to_json()).value();
    const auto completions = random() % 3;
    for (size_t i = 0; i < completions; ++i) node.complete_removal(name);
    if (completions > 0 && !drops_partitions) expected = {expected.rows + rows, Timestamp(id)};
    ASSERT_EQ(node.deleted, expected);
  }
}

TEST(LakeTableNode, TheRemovalOfAnEarlierReleaseCountsAsOneThatLeavesTheLogs) {
  LakeTableNode node{.removal = PreparedRemoval{7, 2, 1, Timestamp(5), true}};
  std::string text = node.to_json();
  for (size_t at = 0; (at = text.find("deleted_")) != std::string::npos;) text[at] = '_';
  text = LakeTableNode::parse_json(text).value().to_json();
  EXPECT_EQ(LakeTableNode::parse_json(text).value().deleted, (DeletedRows{2, Timestamp(5), true}));
}

TEST(LakeTableNode, ACommitReplacesTheInlineOffsetsOfVersion1) {
  const LakeTableNode node =
      LakeTableNode::parse_json(R"({"version":1,"snapshot_id":3,"table_id":7,"buckets":[)"
                                R"({"partition_id":2,"bucket_id":1,"log_end_offset":5},{"bucket_id":0}]})")
          .value();
  EXPECT_EQ(node.latest_readable()->id, 3);
  EXPECT_EQ(node.inline_offsets, (LakeOffsets{{{TableId(7), PartitionId(2), BucketId(1)}, Offset(5)}}));
  const LakeTableNode next = node.with({4, "a", "a"}, -1, Timestamp(1));
  EXPECT_EQ(next, (LakeTableNode{
                      .snapshots = {{4, "a", "a"}}, .commit_time = Timestamp(1), .may_lack_losses = true}));
  EXPECT_EQ(LakeTableNode::parse_json(next.to_json()).value(), next);
  EXPECT_TRUE(node.files_dropped_by(next).empty());
}

TEST(LakeTableNode, StaysBoundedAndKeepsTheLatestReadableSnapshot) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    LakeTableNode node;
    std::optional<int64_t> readable;
    for (int64_t id = 1; id <= 600; ++id) {
      LakeSnapshotEntry entry{id, std::to_string(id) + std::string(seed % 2 == 0 ? 4000 : 10, 'x')};
      if (random() % 300 == 0 || id == 1) entry.readable_file = entry.tiered_file;
      if (entry.readable_file) readable = id;
      node = node.with(entry, random() % 500 == 0 ? id - 3 : -1, Timestamp(id));
      ASSERT_EQ(*node.latest(), entry);
      ASSERT_EQ(node.latest_readable()->id, readable);
      ASSERT_LE(node.snapshots.size(), LakeTableNode::kMaxSnapshots);
    }
    EXPECT_LT(node.to_json().size(), 2 * LakeTableNode::kMaxPathBytes);
    EXPECT_EQ(LakeTableNode::parse_json(node.to_json()).value(), node);
  }
}

}  // namespace
}  // namespace strom::model
