// What the settings of a Kafka topic do to a replica: retention, segments, deleted records and the minimum
// ISR.
#include <gtest/gtest.h>

#include "replica/replica_testing.h"

namespace strom::replica {
namespace {

using testing::Offset;
using testing::ReplicaSite;

template <class Change>
void alter_topic(ReplicaSite& site, const Replica& replica, Change change) {
  model::TableInfo table = replica.table();
  change(table.options.topic);
  const auto altered = std::make_shared<const model::TableInfo>(std::move(table));
  site.tables->tables[altered->table_id] = altered;
  site.set->update_table(altered);
}

void delete_records_before(ReplicaSite& site, const Replica& replica, int64_t offset) {
  alter_topic(site, replica,
              [&](auto& topic) { topic.start_offsets[replica.bucket().bucket] = Offset(offset); });
}

// Appends batches of two records, each in a segment of its own.
void append_segments(ReplicaSite& site, Replica& replica, int count) {
  alter_topic(site, replica, [](auto& topic) { topic.segment_bytes = 1; });
  for (int i = 0; i < count; ++i) ASSERT_TRUE(site.append(replica, 2).ok());
  ASSERT_EQ(std::ssize(replica.log().segments()), count);
}

void check_retention_after(ReplicaSite& site, Replica& replica, int64_t elapsed_ms = 0) {
  ASSERT_TRUE(site.site.run(replica.expire_segments(replica.log().max_timestamp() + elapsed_ms, false)).ok());
}

TEST(TopicReplica, SizeLimitAndTtlApplyOnlyWithTheDeletePolicy) {
  ReplicaSite site;
  const auto replica = site.leader();
  append_segments(site, *replica, 5);
  const auto two_segments = static_cast<int64_t>(2 * replica->log().segments().front().bytes);
  alter_topic(site, *replica, [&](auto& topic) {
    topic.retention_bytes = two_segments;
    topic.deletes = false;
  });
  check_retention_after(site, *replica, 2 * replica->table().options.log_ttl.count());
  EXPECT_EQ(replica->log().start_offset(), Offset(0));

  alter_topic(site, *replica, [](auto& topic) { topic.deletes = true; });
  check_retention_after(site, *replica);
  EXPECT_EQ(replica->log().start_offset(), Offset(6));
}

TEST(TopicReplica, OutdatedMetadataNeitherExpiresNorDropsRecords) {
  ReplicaSite site;
  const auto replica = site.leader();
  append_segments(site, *replica, 3);
  delete_records_before(site, *replica, 4);
  const auto drop = [&] {
    return site.site.run(site.set->stop_replicas({{replica->bucket(), true, model::LeaderEpoch(0)}}));
  };
  site.metadata_check = make_error(ErrorCode::kLogStorage, "the metadata is outdated");
  check_retention_after(site, *replica, 2 * replica->table().options.log_ttl.count());
  EXPECT_EQ(drop().size(), 1U);
  EXPECT_EQ(site.find(replica->bucket())->log().segments().size(), 3U);

  site.metadata_check = {};
  check_retention_after(site, *replica);
  EXPECT_EQ(replica->log().start_offset(), Offset(4));
  EXPECT_TRUE(drop().empty());
}

TEST(TopicReplica, RetentionWaitsForTheSlowestPipelineUnlessRecordsAreDeleted) {
  ReplicaSite site;
  const auto replica = site.leader();
  append_segments(site, *replica, 5);
  alter_topic(site, *replica, [](auto& topic) { topic.name = "events"; });
  const auto start_with = [&](const IngestHolds& holds) {
    site.set->set_ingest_holds(holds);
    check_retention_after(site, *replica, 2 * replica->table().options.log_ttl.count());
    return replica->log().start_offset();
  };
  EXPECT_EQ(start_with({.known = false}), Offset(0));
  IngestHolds holds;
  holds.add(replica->bucket(), Offset(3));
  holds.add(replica->bucket(), Offset(8));
  EXPECT_EQ(start_with(holds), Offset(2));
  delete_records_before(site, *replica, 6);
  EXPECT_EQ(start_with(holds), Offset(6));
  EXPECT_EQ(start_with({}), Offset(10));
}

TEST(TopicReplica, DeletedRecordsAreHiddenAtOnceAndRemovedByWholeSegments) {
  ReplicaSite site;
  const auto replica = site.leader();
  append_segments(site, *replica, 3);
  delete_records_before(site, *replica, 3);
  EXPECT_EQ(site.site.run(replica->readable_start()).value(), Offset(3));
  EXPECT_EQ(site.site.run(replica->offset_at(model::Timestamp(0), model::Timestamp(0))).value(), Offset(3));
  check_retention_after(site, *replica);
  EXPECT_EQ(replica->log().start_offset(), Offset(2));

  delete_records_before(site, *replica, 6);
  check_retention_after(site, *replica);
  EXPECT_EQ(replica->log().start_offset(), Offset(6));
}

TEST(TopicReplica, ALogThatLostRecordsNeverReusesDeletedOffsets) {
  ReplicaSite site;
  const auto replica = site.leader();
  ASSERT_TRUE(site.append(*replica, 2).ok());
  delete_records_before(site, *replica, 10);
  EXPECT_EQ(site.append(*replica, 1).code(), ErrorCode::kStorage);
  ASSERT_EQ(site.lead(ReplicaSite::order(testing::bucket(), 1)), ErrorCode::kNone);
  EXPECT_EQ(site.append(*replica, 1).value(), Offset(10));
}

TEST(TopicReplica, RollsTheActiveSegmentAtItsAge) {
  ReplicaSite site;
  const auto replica = site.leader();
  ASSERT_TRUE(site.append(*replica, 2).ok());  // A topic would refuse this Fluss batch.
  alter_topic(site, *replica, [](auto& topic) {
    topic.name = "t";
    topic.segment_age = Millis(1000);
  });
  check_retention_after(site, *replica, 999);
  EXPECT_EQ(replica->log().segments().size(), 1U);
  check_retention_after(site, *replica, 1000);
  EXPECT_EQ(replica->log().segments().size(), 2U);
}

TEST(TopicReplica, MinimumIsrIsCappedAtTheReplicaCount) {
  ReplicaSite site;
  const auto replica = site.leader();
  alter_topic(site, *replica, [](auto& topic) { topic.min_in_sync = 2; });
  EXPECT_TRUE(site.append(*replica, 1, Acks::kAll).ok());

  Leadership with_lagging_follower = ReplicaSite::order(testing::bucket(), 1);
  with_lagging_follower.replicas.emplace_back(1);
  ASSERT_EQ(site.lead(std::move(with_lagging_follower)), ErrorCode::kNone);
  EXPECT_EQ(site.append(*replica, 1, Acks::kAll).code(), ErrorCode::kNotEnoughReplicas);
  ASSERT_TRUE(site.append(*replica, 1, Acks::kLeader).ok());
  EXPECT_EQ(replica->high_watermark(), Offset(1));

  alter_topic(site, *replica, [](auto& topic) { topic.min_in_sync = 1; });
  EXPECT_EQ(replica->high_watermark(), Offset(2));
}

}  // namespace
}  // namespace strom::replica
