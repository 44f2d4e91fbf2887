// Timers visit only the replicas that concern them, and miss no change.
#include "replica/replica_index.h"

#include <random>

#include <gtest/gtest.h>

#include "replica/replica_testing.h"

namespace strom::replica {
namespace {

using testing::bucket;
using testing::Offset;
using testing::ReplicaSite;

template <class Change>
void alter_indexed_table(ReplicaSite& site, int64_t id, Change change) {
  model::TableInfo table = *site.tables->tables.at(model::TableId(id));
  change(table.options);
  const auto altered = std::make_shared<const model::TableInfo>(std::move(table));
  site.tables->tables[altered->table_id] = altered;
  site.set->update_table(altered);
}

TEST(ReplicaIndex, ACheckpointRecordsOnlyTheReplicasThatChanged) {
  ReplicaSite site;
  for (int32_t number = 0; number < 50; ++number) site.leader(bucket(number));
  EXPECT_EQ(site.set->checkpoint_high_watermarks(), 50U);
  EXPECT_EQ(site.set->checkpoint_high_watermarks(), 0U);

  site.append(*site.find(bucket(7)), 3, Acks::kAll).value();
  EXPECT_EQ(site.set->checkpoint_high_watermarks(), 1U);
  EXPECT_EQ(site.site.directory->high_watermarks().get(bucket(7)), Offset(3));

  site.leader(bucket(8), 1);
  EXPECT_EQ(site.set->checkpoint_high_watermarks(), 1U);
  EXPECT_EQ(site.set->checkpoint_high_watermarks(), 0U);
}

TEST(ReplicaIndex, EveryChangeOfAnInventoryRecordIsFound) {
  for (uint32_t seed = 1; seed <= 5; ++seed) {
    std::mt19937 random(seed);
    ReplicaSite site(1, seed);
    const auto replica = site.leader();
    log::Log& log = replica->log();
    ReplicaIndex index;
    index.update(*replica);
    std::optional<LogRecord> recorded;
    for (int round = 0; round < 60; ++round) {
      // Several steps may cancel out in part, as a roll and a deletion do in the number of segments.
      for (size_t steps = random() % 3; steps > 0; --steps) {
        const size_t step = random() % 4;
        if (step == 0) site.append(*replica, 2, Acks::kAll).value();
        if (step == 1) site.site.run(log.roll()).value();
        if (step == 2) site.site.run(log.flush()).value();
        if (step != 3) continue;
        const Offset bound = log.segments().front().end_offset;
        site.site.run(log.delete_segments_before(bound, [](const log::SegmentInfo&) { return true; }))
            .value();
      }
      const LogRecord now = describe_log(log.segments(), replica->high_watermark(), log.durable_offset());
      if (!index.take_changed().empty()) recorded = now;
      ASSERT_TRUE(recorded == now) << "seed " << seed << ", round " << round;
      ASSERT_TRUE(index.take_changed().empty());
    }
  }
}

TEST(ReplicaIndex, FollowsTablesHoldsAndStops) {
  ReplicaSite site;
  for (int32_t number = 0; number < 5; ++number) site.leader(bucket(number, 7));
  for (int32_t number = 0; number < 2; ++number) site.leader(bucket(number, 8));
  const ReplicaIndex& index = site.set->index();
  EXPECT_EQ(index.of(model::TableId(7)).size(), 5U);
  EXPECT_EQ(index.of(model::TableId(8)).size(), 2U);
  for (const ReplicaKind kind : {ReplicaKind::kTopic, ReplicaKind::kLake, ReplicaKind::kDiskless})
    EXPECT_FALSE(index.has(kind));

  alter_indexed_table(site, 8, [](auto& options) { options.lake_enabled = true; });
  EXPECT_EQ(index.of(ReplicaKind::kLake).size(), 2U);
  site.set->hold_writes(*site.find(bucket(1, 8)), true);
  alter_indexed_table(site, 8, [](auto& options) { options.lake_enabled = false; });
  ASSERT_EQ(index.of(ReplicaKind::kLake).size(), 1U) << "a hold is polled until it is lifted";
  EXPECT_EQ(index.of(ReplicaKind::kLake).front()->bucket(), bucket(1, 8));

  const uint64_t version = index.version();
  EXPECT_TRUE(site.site.run(site.set->stop_replicas({{bucket(1, 8), true, model::LeaderEpoch(0)}})).empty());
  EXPECT_NE(index.version(), version);
  EXPECT_FALSE(index.has(ReplicaKind::kLake));
  EXPECT_EQ(index.of(model::TableId(8)).size(), 1U);
}

}  // namespace
}  // namespace strom::replica
