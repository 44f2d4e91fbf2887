#include "server/cluster/coordinator_channel.h"

#include <gtest/gtest.h>

#include "async/sim.h"

namespace strom::server {
namespace {

using namespace std::chrono_literals;

// The fixture is also the coordinator, which never responds.
class CoordinatorChannelTest : public ::testing::Test, public rpc::Channel {
 protected:
  CoordinatorChannelTest() {
    loop_.post([this] { scope_.spawn(ask()); });
    world_.run_for(5s);
  }

  async::Task<Result<Slice>> call(rpc::ApiKey, rpc::ApiVersion, rpc::Payload,
                                  async::Deadline deadline) override {
    co_await async::sleep_until(loop_, deadline);
    co_return Error{deadline.stopped() ? ErrorCode::kNetwork : ErrorCode::kRequestTimeOut, "no response"};
  }
  Result<rpc::ApiVersion> highest_version(rpc::ApiKey) const override { return rpc::ApiVersion{0}; }

  async::Task<void> ask() {
    const auto response =
        co_await channel_.call(rpc::ApiKey::kUpdateWalTails, 0, Slice(), scope_.deadline_after(30s));
    outcome_ = response.code();
  }

  async::SimWorld world_{1};
  std::shared_ptr<async::Runtime> runtime_ = world_.add_machine("server").boot();
  async::EventLoop& loop_ = runtime_->loop(0);
  async::TaskScope scope_{loop_};
  std::optional<async::Address> active_ = async::Address{"first", 1};
  CoordinatorChannel channel_{loop_, *this, [this] { return active_; }};
  std::optional<ErrorCode> outcome_;
};

TEST_F(CoordinatorChannelTest, ACallEndsWhenAnotherCoordinatorIsActive) {
  EXPECT_FALSE(outcome_);
  active_ = async::Address{"second", 1};
  world_.run_for(1s);
  EXPECT_EQ(outcome_, ErrorCode::kNetwork);
}

TEST_F(CoordinatorChannelTest, ACallKeepsItsDeadlineWithoutASuccessor) {
  active_.reset();
  world_.run_for(26s);
  EXPECT_EQ(outcome_, ErrorCode::kRequestTimeOut);
}

TEST_F(CoordinatorChannelTest, ACallEndsWhenItsCallerStops) {
  loop_.post([this] { scope_.request_stop(); });
  world_.run_for(1s);
  EXPECT_EQ(outcome_, ErrorCode::kNetwork);
}

}  // namespace
}  // namespace strom::server
