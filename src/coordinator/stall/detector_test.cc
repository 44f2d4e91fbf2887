// A coordinator whose polls a leader stops answering, on the simulator.
#include "coordinator/stall/detector.h"

#include <gmock/gmock.h>

#include "coordinator/coordinator_testing.h"

namespace strom::coordinator {
namespace {

using namespace std::chrono_literals;

class StallDetectorTest : public CoordinatorTest {
 protected:
  void silence_leader(async::Duration timeout) {
    for (int32_t id = 0; id < 3; ++id) {
      server_up(id, {.life = {model::Incarnation(1), model::Incarnation(1)}});
      control_.findings[ServerId(id)] = Findings();
    }
    one_ = make();
    detector_.emplace(loop(), *one_.coordinator, control_, timeout, metrics_.scope("test", {}));
    detector_->start();
    run(one_.coordinator->start()).value();
    run(one_.coordinator->submit(table("a", 3))).value();
    world_.run_for(5s);
    victim_ = now().leader;
    control_.silent = {victim_};
  }
  void TearDown() override {
    std::optional<bool> ended;
    scope_.spawn(keep_end(detector_->stop(), &ended));
    ASSERT_TRUE(world_.run_until([&] { return ended.has_value(); }, 1min));
    stop(one_);
  }
  const LeaderAndIsr& now() const {
    return one_.coordinator->state().find_bucket(bucket(0))->bucket->leadership;
  }
  void evict_followers() {
    run(one_.coordinator->ask(AdjustIsr{victim_, {{.bucket = bucket(0), .isr = {{victim_}}}}})).value();
  }

  MetricRegistry metrics_;
  Instance one_;
  std::optional<StallDetector> detector_;
  ServerId victim_;
};

TEST_F(StallDetectorTest, TheLeaderCannotEvictItsSuccessors) {
  silence_leader(10s);
  world_.run_for(9s);
  evict_followers();
  EXPECT_EQ(now().isr.size(), 3u);
  EXPECT_EQ(now().leader, victim_);
  world_.run_for(3s);
  EXPECT_NE(now().leader, victim_);
}

TEST_F(StallDetectorTest, ASilentServerGetsNoRequestsAndLearnsAllWhenItAnswers) {
  silence_leader(10s);
  world_.run_for(12s);
  control_.forget();
  run(one_.coordinator->submit(table("b", 3))).value();
  EXPECT_TRUE(control_.arrived(victim_.value).empty());
  control_.silent.clear();
  world_.run_for(3s);
  EXPECT_THAT(
      control_.arrived(victim_.value),
      ::testing::ElementsAre(::testing::StartsWith("lead"), "update servers=3 fluss.a fluss.b epoch=0"));
  EXPECT_EQ(one_.coordinator->state().stalls.size(), 1u);
  world_.run_for(1min);
  EXPECT_TRUE(one_.coordinator->state().stalls.empty());
}

TEST_F(StallDetectorTest, ATimeoutOfZeroDisablesVerdictsAndDeferrals) {
  silence_leader(0s);
  world_.run_for(1min);
  evict_followers();
  EXPECT_EQ(now().isr, std::vector{victim_});
}

}  // namespace
}  // namespace strom::coordinator
