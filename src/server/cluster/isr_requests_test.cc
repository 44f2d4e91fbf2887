// What leaders ask together, and which answer each of them gets. The test plays the coordinator.
#include "server/cluster/isr_requests.h"

#include <gtest/gtest.h>

#include "async/join.h"
#include "log/log_testing.h"
#include "rpc/codec.h"
#include "server/convert/isr.h"

namespace strom::server {
namespace {

using namespace std::chrono_literals;
using async::Task;
using log::testing::bucket;
using model::IsrAnswer;
using model::IsrChange;
using model::LeaderAndIsr;
using Answers = std::vector<Result<LeaderAndIsr>>;

class FakeCoordinator final : public rpc::Channel {
 public:
  explicit FakeCoordinator(async::EventLoop& loop) : loop_(loop) {}
  Task<Result<Slice>> call(rpc::ApiKey, rpc::ApiVersion, rpc::Payload body,
                           async::Deadline deadline) override {
    auto request = rpc::parse_message<proto::AdjustIsrRequest>(body.flatten()).value();
    requests.push_back(isr_changes(request));
    co_await async::sleep_until(loop_, async::Deadline::after(loop_, 10ms, deadline.stop));
    if (away) co_return make_error(ErrorCode::kNetwork, "the coordinator is away");
    co_return rpc::serialize_message(adjust_isr_response(answers));
  }
  Result<rpc::ApiVersion> highest_version(rpc::ApiKey) const override { return rpc::ApiVersion(0); }

  std::vector<std::vector<IsrChange>> requests;
  std::vector<IsrAnswer> answers;
  bool away = false;

 private:
  async::EventLoop& loop_;
};

class IsrRequestsTest : public ::testing::Test {
 protected:
  Answers ask(const std::vector<int32_t>& buckets) {
    std::vector<Task<Result<LeaderAndIsr>>> tasks;
    for (int32_t number : buckets) {
      tasks.push_back(requests_.change_isr({.bucket = bucket(number), .isr = {{model::ServerId(4)}}},
                                           async::Deadline::after(site_.loop(), 1min)));
    }
    return site_.run(async::when_all(site_.loop(), std::move(tasks)));
  }
  static LeaderAndIsr state(int32_t epoch) {
    return {
        .leader = model::ServerId(4), .isr = {model::ServerId(4)}, .bucket_epoch = model::BucketEpoch(epoch)};
  }

  log::testing::SimSite site_{1};
  FakeCoordinator coordinator_{site_.loop()};
  IsrRequests requests_{site_.loop(), coordinator_, model::ServerId(4)};
};

// All buckets of a shard are in one request. A bucket that was changed meanwhile has its new state for an
// answer; other errors are told as they are.
TEST_F(IsrRequestsTest, OneRequestForAll) {
  coordinator_.answers = {
      {.bucket = bucket(2), .state = state(7)},
      {.bucket = bucket(0), .error = Error{ErrorCode::kInvalidUpdateVersion, "old"}, .state = state(8)},
      {.bucket = bucket(1), .error = Error{ErrorCode::kFencedLeaderEpoch, "no"}, .state = state(9)}};
  const Answers answers = ask({0, 1, 2, 3});
  ASSERT_EQ(coordinator_.requests.size(), 1u);
  EXPECT_EQ(coordinator_.requests[0].size(), 4u);
  EXPECT_EQ(answers[0]->bucket_epoch, model::BucketEpoch(8));
  EXPECT_EQ(answers[1].code(), ErrorCode::kFencedLeaderEpoch);
  EXPECT_EQ(answers[2]->bucket_epoch, model::BucketEpoch(7));
  EXPECT_EQ(answers[3].code(), ErrorCode::kUnknownServerError) << "the answer has nothing of it";
}

// Without an answer nobody knows what was done: the leaders hear why, and nothing is sent again.
TEST_F(IsrRequestsTest, TellsThatNobodyAnswered) {
  coordinator_.away = true;
  const Answers answers = ask({0, 1});
  EXPECT_EQ(answers[0].code(), ErrorCode::kNetwork);
  EXPECT_EQ(answers[1].code(), ErrorCode::kNetwork);
  EXPECT_EQ(coordinator_.requests.size(), 1u);
}

}  // namespace
}  // namespace strom::server
