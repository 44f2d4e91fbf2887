// A leader that asks the coordinator for other in-sync replicas. The test plays the followers and the
// coordinator.
#include <gtest/gtest.h>

#include "replica/replica_testing.h"

namespace strom::replica {
namespace {

using namespace std::chrono_literals;
using model::IsrChange;
using model::ServerId;
using testing::bucket;
using testing::Offset;
using testing::ReplicaSite;
using testing::ScriptedKeeper;

// Server 0 leads and is alone in sync; 1 and 2 have replicas. Two rows are there.
class InSync : public ::testing::Test {
 protected:
  InSync() {
    lead(3);
    site_.append(*replica_, 2).value();
  }

  void lead(int32_t epoch) {
    Leadership order = ReplicaSite::order(bucket(), epoch, {0, 1, 2});
    order.state.isr = {ServerId(0)};
    ASSERT_EQ(site_.lead(std::move(order)), ErrorCode::kNone);
    replica_ = site_.find(bucket());
  }
  // A server has all up to `position`.
  void fetch(int64_t position, int32_t epoch = 3, int32_t server = 1) {
    const auto copied = site_.site.run(
        replica_->copy({.follower = {ServerId(server), model::Incarnation(100), model::LeaderEpoch(epoch)},
                        .from = Offset(position)}));
    ASSERT_TRUE(copied.ok()) << copied.error().message;
  }
  void pass(async::Duration time) { site_.site.world.run_for(time); }
  const std::vector<IsrChange>& asked() const { return site_.isr.asked; }
  std::string isr() const { return fmt::format("{}", fmt::join(replica_->state().isr, " ")); }

  ReplicaSite site_;
  std::shared_ptr<Replica> replica_;
};

// A follower that has all joins, and from then on counts; one that is silent for too long leaves.
TEST_F(InSync, FollowersComeAndGo) {
  fetch(0);
  EXPECT_EQ(isr(), "0");
  fetch(2);
  EXPECT_EQ(isr(), "0 1");
  EXPECT_EQ(site_.set->counts().under_replicated, 1u) << "server 2 is missing";
  EXPECT_EQ(site_.set->counts().at_min_isr, 0u);
  ASSERT_EQ(asked().size(), 1u);
  EXPECT_EQ(asked()[0].isr.at(1), (IsrChange::Member{ServerId(1), model::Incarnation(100)}));
  EXPECT_EQ(asked()[0].isr.at(0).incarnation, site_.site.directory->life().incarnation);
  site_.append(*replica_, 1).value();
  EXPECT_EQ(replica_->high_watermark(), Offset(2));
  pass(31s);
  site_.set->review_in_sync();
  EXPECT_EQ(isr(), "0");
  EXPECT_EQ(replica_->high_watermark(), Offset(3));
}

// D-25: a coordinator that knows another leader is not asked again before its next order.
TEST_F(InSync, D25FencedLeadersAskOnce) {
  site_.isr.answer = [](const IsrChange&) { return make_error(ErrorCode::kFencedLeaderEpoch, "5 leads"); };
  for (int i = 0; i < 20; ++i) {
    fetch(2);
    site_.set->review_in_sync();
    pass(1s);
  }
  EXPECT_EQ(asked().size(), 1u);
  site_.isr.answer = ScriptedKeeper::as_wanted;
  lead(4);
  fetch(2, 4);
  EXPECT_EQ(isr(), "0 1");
}

// Without an answer the same is asked again, and until then the watermark moves only as if the follower were
// in sync already.
TEST_F(InSync, AsksAgainWithoutAnAnswer) {
  site_.isr.answer = [this](const IsrChange& change) -> Result<model::LeaderAndIsr> {
    if (asked().size() < 3) return make_error(ErrorCode::kNetwork, "the coordinator is away");
    return ScriptedKeeper::as_wanted(change);
  };
  fetch(2);
  site_.append(*replica_, 1).value();
  EXPECT_EQ(replica_->high_watermark(), Offset(2));
  pass(1s);
  ASSERT_EQ(asked().size(), 3u);
  EXPECT_EQ(asked()[0], asked()[2]);
  EXPECT_EQ(isr(), "0 1");
  fetch(3);
  EXPECT_EQ(replica_->high_watermark(), Offset(3));
}

// A change that was refused holds nothing back, and is asked for now and then.
TEST_F(InSync, RefusedMembersDontCount) {
  site_.isr.answer = [](const IsrChange&) { return make_error(ErrorCode::kIneligibleReplica, "not alive"); };
  fetch(2);
  site_.append(*replica_, 1).value();
  EXPECT_EQ(replica_->high_watermark(), Offset(3));
  for (int i = 0; i < 20; ++i) {
    pass(500ms);
    fetch(3);
  }
  EXPECT_EQ(isr(), "0");
  EXPECT_GE(asked().size(), 5u);
  EXPECT_LE(asked().size(), 20u);
}

// After a crash, every quiet bucket would otherwise keep asking for the follower until it is late.
TEST_F(InSync, ASilentFollowerIsNotProposedUntilItFetches) {
  site_.isr.answer = [](const IsrChange&) { return make_error(ErrorCode::kIneligibleReplica, "not alive"); };
  fetch(2);
  pass(3s);
  const size_t before = asked().size();
  site_.isr.answer = ScriptedKeeper::as_wanted;
  site_.set->review_in_sync();
  pass(20s);
  EXPECT_EQ(asked().size(), before);
  EXPECT_EQ(isr(), "0");
  for (int i = 0; i < 6; ++i) {
    fetch(2);
    pass(500ms);
  }
  EXPECT_EQ(asked().size(), before + 1);
  EXPECT_EQ(isr(), "0 1");
}

// A rebalance that is cancelled takes a replica away that was about to join. The watermark does not wait for
// it, and others join.
TEST_F(InSync, WhoIsTakenAwayHoldsNothingBack) {
  site_.isr.answer = [](const IsrChange& change) -> Result<model::LeaderAndIsr> {
    if (change.isr.back().server != ServerId(1)) return ScriptedKeeper::as_wanted(change);
    return make_error(ErrorCode::kFencedLeaderEpoch, "server 1 has no replica of it");
  };
  fetch(2);
  site_.append(*replica_, 1).value();
  EXPECT_EQ(replica_->high_watermark(), Offset(2));
  Leadership order = ReplicaSite::order(bucket(), 3, {0, 2});
  order.state.isr = {ServerId(0)};
  ASSERT_EQ(site_.lead(std::move(order)), ErrorCode::kNone);
  EXPECT_EQ(replica_->high_watermark(), Offset(3));
  pass(5s);
  fetch(3, 3, 2);
  EXPECT_EQ(isr(), "0 2");
}

// The coordinator made a change and its answer was lost; then it took the new member out again, since that
// one had died. Nobody fetches any more, but the watermark moves.
TEST_F(InSync, ALostAnswerHoldsNothingBack) {
  site_.isr.answer = [](const IsrChange&) { return make_error(ErrorCode::kNetwork, "no answer"); };
  fetch(2);
  site_.append(*replica_, 1).value();
  pass(31s);
  EXPECT_EQ(replica_->high_watermark(), Offset(2));
  Leadership order = ReplicaSite::order(bucket(), 3, {0, 1, 2}, 0, 5);
  order.state.isr = {ServerId(0)};
  ASSERT_EQ(site_.lead(std::move(order)), ErrorCode::kNone);
  pass(5s);
  EXPECT_EQ(replica_->high_watermark(), Offset(3));
}

// A coordinator whose minimum is another than the leader's keeps replicas eligible. It is asked now and then.
TEST_F(InSync, AnswersThatDontHelp) {
  site_.isr.answer = [](const IsrChange& change) {
    model::LeaderAndIsr state = ScriptedKeeper::as_wanted(change);
    state.eligible = {ServerId(1)};
    return state;
  };
  Leadership order = ReplicaSite::order(bucket(), 4, {0, 1, 2});
  order.state.isr = {ServerId(0)};
  order.state.eligible = {ServerId(1)};
  ASSERT_EQ(site_.lead(std::move(order)), ErrorCode::kNone);
  site_.set->review_in_sync();
  pass(20s);
  EXPECT_GE(asked().size(), 5u);
  EXPECT_LE(asked().size(), 40u);
}

// A closed replica asks nobody, though a question was open.
TEST_F(InSync, ClosedWhileAsking) {
  site_.isr.answer = [](const IsrChange&) {
    return make_error(ErrorCode::kNetwork, "the coordinator is away");
  };
  fetch(2);
  replica_.reset();
  ASSERT_TRUE(site_.site.run(site_.set->stop_replicas({{bucket(), true, model::LeaderEpoch(3)}})).empty());
  const size_t before = asked().size();
  pass(1min);
  EXPECT_EQ(asked().size(), before);
}

}  // namespace
}  // namespace strom::replica
