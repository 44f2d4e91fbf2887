// One bucket whose followers copy its log: what they get, and what their fetches move.
#include <gtest/gtest.h>

#include "replica/replica_testing.h"

namespace strom::replica {
namespace {

using namespace std::chrono_literals;
using testing::bucket;
using testing::Offset;
using testing::ReplicaSite;

// Server 0 leads in epoch 3, server 1 is in sync.
class Leader : public ::testing::Test {
 protected:
  Leader() {
    EXPECT_EQ(site_.lead(ReplicaSite::order(bucket(), 3, {0, 1})), ErrorCode::kNone);
    replica_ = site_.find(bucket());
  }

  Result<CopyAnswer> copy(int64_t from, int32_t server = 1, int32_t epoch = 3) {
    return site_.site.run(replica_->copy(
        {.follower = {model::ServerId(server), model::Incarnation(100), model::LeaderEpoch(epoch)},
         .from = Offset(from),
         .max_bytes = 10'000,
         .largest_batch = 10'000}));
  }

  ReplicaSite site_;
  std::shared_ptr<Replica> replica_;
};

// A follower gets what lies above the watermark, too. By its next fetch the leader knows that it has that:
// the watermark moves, and a write that waits for all replicas is answered.
TEST_F(Leader, FollowersMoveTheWatermark) {
  site_.append(*replica_, 2).value();
  std::optional<Result<AppendAnswer>> written;
  async::TaskScope scope(site_.site.loop());
  scope.spawn(log::testing::keep_result(
      replica_->append(log::testing::batch({.records = 1}), Acks::kAll, site_.in(10s)), &written));
  site_.site.world.run_for(100ms);

  auto first = copy(0);
  ASSERT_TRUE(first.ok()) << first.error().message;
  EXPECT_EQ(ReplicaSite::batches(rpc::Payload(first->records)), "0+2 2+1");
  EXPECT_EQ(first->high_watermark, Offset(0));
  EXPECT_EQ(first->leader.epoch_start, Offset(0));
  EXPECT_EQ(first->leader.end, Offset(3));
  site_.site.world.run_for(100ms);
  EXPECT_FALSE(written.has_value());

  auto second = copy(3);
  EXPECT_TRUE(second->records.empty());
  EXPECT_EQ(second->high_watermark, Offset(3));
  EXPECT_TRUE(second->is_news);
  EXPECT_FALSE(copy(3)->is_news);
  site_.site.world.run_for(1ms);
  ASSERT_TRUE(written.has_value());
  EXPECT_EQ((*written)->base_offset, Offset(2));
}

TEST_F(Leader, StepsDownUntilALaterEpoch) {
  std::optional<Result<AppendAnswer>> written;
  async::TaskScope scope(site_.site.loop());
  scope.spawn(log::testing::keep_result(
      replica_->append(log::testing::batch({.records = 1}), Acks::kAll, site_.in(10s)), &written));
  site_.set->step_down(bucket(), model::LeaderEpoch(3));
  site_.site.world.run_for(100ms);
  EXPECT_FALSE(written.has_value());
  site_.set->step_down(bucket(), model::LeaderEpoch(4));
  site_.site.world.run_for(1ms);
  EXPECT_EQ(written.value().code(), ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(site_.lead(ReplicaSite::order(bucket(), 3, {0, 1})), ErrorCode::kNone);
  EXPECT_EQ(site_.append(*replica_, 1).code(), ErrorCode::kNotLeaderOrFollower) << "after a late order";
  EXPECT_EQ(site_.lead(ReplicaSite::order(bucket(), 5, {0, 1})), ErrorCode::kNone);
  EXPECT_EQ(site_.append(*replica_, 1).value(), Offset(1));
}

// Who follows in another epoch, or has no replica, gets nothing, and moves nothing.
TEST_F(Leader, RefusesOthers) {
  site_.append(*replica_, 2).value();
  EXPECT_EQ(copy(2, 1, 2).code(), ErrorCode::kFencedLeaderEpoch);
  EXPECT_EQ(copy(2, 1, 4).code(), ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(copy(2, 5).code(), ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(replica_->high_watermark(), Offset(0));
  // A server of Fluss says neither its epoch nor its incarnation: it is served, and not counted.
  auto copied = site_.site.run(replica_->copy({.follower = {model::ServerId(1)}, .from = Offset(2)}));
  EXPECT_TRUE(copied.ok());
  EXPECT_EQ(replica_->high_watermark(), Offset(0));
}

// A leader that nobody in sync asks any more may have been replaced, and its clients may have more from the
// next one than it has: it sends them there, and does not say that they are wrong.
TEST_F(Leader, SendsClientsAwayWhenItMayBeReplaced) {
  const auto next_batch = [&] {
    auto batch = log::testing::batch({.records = 1, .writer = 7, .sequence = 3});
    return site_.site.run(replica_->append(std::move(batch), Acks::kLeader, site_.in(1s))).code();
  };
  const auto read_on = [&] { return site_.fetch(*replica_, {.from = Offset(3)}).code(); };
  EXPECT_EQ(next_batch(), ErrorCode::kOutOfOrderSequence);
  EXPECT_EQ(read_on(), ErrorCode::kLogOffsetOutOfRange);
  site_.site.world.run_for(3s);
  EXPECT_EQ(next_batch(), ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(read_on(), ErrorCode::kNotLeaderOrFollower);
}

// INV-11: a new leader does not know yet whether its last rows were confirmed, and read. Who asks for rows or
// for their end waits until its followers have them; for a while.
TEST_F(Leader, ReadersWaitForTheStart) {
  site_.append(*replica_, 2).value();
  ASSERT_EQ(site_.lead(ReplicaSite::order(bucket(), 4, {0, 1})), ErrorCode::kNone);
  std::optional<Result<rpc::Payload>> rows;
  async::TaskScope scope(site_.site.loop());
  scope.spawn(log::testing::keep_result(replica_->last_records(5), &rows));
  site_.site.world.run_for(1s);
  EXPECT_FALSE(rows.has_value());
  ASSERT_TRUE(copy(2, 1, 4).ok());
  site_.site.world.run_for(1ms);
  ASSERT_TRUE(rows.has_value());
  EXPECT_EQ(ReplicaSite::batches(**rows), "0+2");

  site_.append(*replica_, 1).value();
  ASSERT_EQ(site_.lead(ReplicaSite::order(bucket(), 5, {0, 1})), ErrorCode::kNone);
  EXPECT_EQ(site_.site.run(replica_->last_records(5)).code(), ErrorCode::kLeaderNotAvailable);
  EXPECT_EQ(site_.site.run(replica_->offset_at(model::Timestamp(0), model::Timestamp(1))).code(),
            ErrorCode::kLeaderNotAvailable);
}

// Outside of the leader's log there is nothing: the follower learns where it begins, with its writers, and
// where it ends.
TEST_F(Leader, TellsItsBounds) {
  site_.site
      .run(replica_->append(log::testing::batch({.records = 2, .writer = 7, .sequence = 0}), Acks::kLeader,
                            site_.in(1s)))
      .value();
  site_.site.run(replica_->log().roll()).value();
  site_.append(*replica_, 1).value();
  auto yes = [](const log::SegmentInfo&) { return true; };
  ASSERT_EQ(site_.site.run(replica_->log().delete_segments_before(Offset(2), yes)).value(), 1u);
  for (int64_t from : {-1, 0, 1, 4}) {
    auto answer = copy(from);
    ASSERT_TRUE(answer.ok()) << answer.error().message;
    EXPECT_TRUE(answer->refused);
    EXPECT_TRUE(answer->records.empty());
    EXPECT_EQ(answer->leader.start, Offset(2));
    EXPECT_EQ(answer->leader.end, Offset(3));
    EXPECT_EQ(answer->writers.empty(), from == 4);
  }
  EXPECT_FALSE(copy(2)->refused);
}

}  // namespace
}  // namespace strom::replica
