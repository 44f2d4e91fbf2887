// Adding buckets to a topic and deleting its records, as the coordinator plans them.
#include <random>

#include <gtest/gtest.h>

#include "coordinator/plan.h"
#include "model/topic.h"

namespace strom::coordinator {
namespace {

class TopicPlans : public ::testing::Test {
 protected:
  // Three tablet servers, and a topic with two buckets of two replicas each.
  TopicPlans() {
    state_.epoch = CoordinatorEpoch(1);
    ServersChanged servers;
    for (int32_t id = 0; id < 3; ++id) servers.joined[ServerId(id)] = {};
    run(std::move(servers));
    run(CreateDatabase{"kafka", {}, false});
    model::TableDescriptor descriptor = model::topic_descriptor("t");
    descriptor.distribution = model::Distribution{2, {}};
    descriptor.properties.set(model::kReplicationFactorKey, "2");
    EXPECT_EQ(run(CreateTable{path_, std::move(descriptor)}), ErrorCode::kNone);
  }

  ErrorCode run(Event event, Timestamp now = Timestamp(1000)) {
    const Plan made = plan(state_, settings_, {std::move(event), now, 0});
    for (const Change& change : made.changes) apply(state_, change);
    return made.reply.code();
  }
  ErrorCode grow(int32_t count) { return run(AlterTable{.path = path_, .rescale = Rescale{count}}); }
  const TableState& table() const { return *state_.find_table(path_); }
  model::StartOffsets starts() const { return table_info(table()).options.topic.start_offsets; }

  const TablePath path_{"kafka", "t"};
  State state_;
  Settings settings_{.remote_data_dir = "/remote"};
};

// Otherwise the table's previous descriptor would prove the metadata outdated, which stops all writes.
TEST_F(TopicPlans, TheModificationTimeIgnoresAClockThatGoesBack) {
  ASSERT_EQ(run(AlterTable{.path = path_, .rescale = Rescale{8}}, Timestamp(500)), ErrorCode::kNone);
  EXPECT_EQ(table().registration.modified, Timestamp(1000));
  ASSERT_EQ(run(AlterTable{.path = path_, .set = {{"owner", "me"}}}, Timestamp(400)), ErrorCode::kNone);
  EXPECT_EQ(table().registration.modified, Timestamp(1000));
}

TEST_F(TopicPlans, AddedBucketsGetLeadersAndLeaveTheOthersAlone) {
  const Buckets before = table().buckets;
  ASSERT_EQ(grow(5), ErrorCode::kNone);
  EXPECT_EQ(table().registration.bucket_count, 5);
  ASSERT_EQ(table().buckets.size(), 5U);
  for (const auto& [id, bucket] : table().buckets) {
    EXPECT_EQ(bucket.replicas.size(), 2U);
    EXPECT_EQ(bucket.leadership.leader, bucket.replicas.front());
    EXPECT_TRUE(!before.contains(id) || before.at(id) == bucket);
  }
  EXPECT_EQ(grow(4), ErrorCode::kInvalidAlterTable);
  EXPECT_EQ(grow(2000), ErrorCode::kBucketMaxNum);
}

TEST_F(TopicPlans, StartOffsetsOnlyGrowAndNeedTheCurrentLeaderEpoch) {
  std::mt19937 random(59);
  model::StartOffsets expected;
  for (uint32_t round = 1; round < 100; ++round) {
    const BucketId bucket(static_cast<int32_t>(random() % 3));
    const model::Offset offset(static_cast<int64_t>(1 + random() % round));
    const LeaderEpoch epoch(random() % 4 == 0 ? 1 : 0);
    const ErrorCode code = run(DeleteRecords{table().id(), {{bucket, {offset, epoch}}}});
    if (bucket == BucketId(2)) {
      EXPECT_EQ(code, ErrorCode::kUnknownTableOrBucket);
    } else if (epoch != LeaderEpoch(0)) {
      EXPECT_EQ(code, ErrorCode::kFencedLeaderEpoch);
    } else {
      EXPECT_EQ(code, ErrorCode::kNone);
      expected[bucket] = std::max(expected[bucket], offset);
    }
    ASSERT_EQ(starts(), expected) << round;
  }
}

TEST_F(TopicPlans, ATruncatedLogTableRecordsTheTimeAndCanStillBeAltered) {
  const TablePath plain{"kafka", "plain"};
  ASSERT_EQ(run(CreateTable{plain, {.schema = model::topic_schema()}}), ErrorCode::kNone);
  const DeleteRecords truncation{state_.find_table(plain)->id(),
                                 {{BucketId(0), {model::Offset(7), LeaderEpoch(0)}}}};
  ASSERT_EQ(run(truncation, Timestamp(2000)), ErrorCode::kNone);
  EXPECT_EQ(state_.find_table(plain)->registration.modified, Timestamp(2000));
  ASSERT_EQ(run(AlterTable{.path = plain, .set = {{"owner", "me"}}}), ErrorCode::kNone);
  EXPECT_EQ(table_info(*state_.find_table(plain)).options.topic.start_offset(BucketId(0)), model::Offset(7));
}

TEST_F(TopicPlans, ClientsCannotSetStartOffsetsOrGiveTablesTopicSettings) {
  const std::string key(model::kStartOffsetsKey);
  EXPECT_EQ(run(AlterTable{.path = path_, .set = {{key, "0:5"}}}), ErrorCode::kInvalidAlterTable);
  EXPECT_EQ(run(AlterTable{.path = path_, .reset = {key}}), ErrorCode::kInvalidAlterTable);
  model::TableDescriptor copy = model::topic_descriptor("copy");
  copy.properties.set(key, "0:5");
  EXPECT_EQ(run(CreateTable{{"kafka", "copy"}, copy}), ErrorCode::kInvalidConfig);

  const model::TableDescriptor plain{.schema = model::topic_schema(),
                                     .properties = {{"table.kafka.retention.bytes", "1"}}};
  EXPECT_EQ(run(CreateTable{{"kafka", "plain"}, plain}), ErrorCode::kInvalidConfig);
}

}  // namespace
}  // namespace strom::coordinator
