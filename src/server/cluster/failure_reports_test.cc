// What the coordinator is told of failed replicas, and when. The test plays the coordinator.
#include "server/cluster/failure_reports.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "log/log_testing.h"
#include "rpc/codec.h"
#include "rpc/proto/replication.pb.h"

namespace strom::server {
namespace {

using namespace std::chrono_literals;
using async::Task;
using log::testing::bucket;
using ::testing::ElementsAre;

// Answers after ten milliseconds, unless it is away.
class Listener final : public rpc::Channel {
 public:
  explicit Listener(async::EventLoop& loop) : loop_(loop) {}
  Task<Result<Slice>> call(rpc::ApiKey, rpc::ApiVersion, rpc::Payload body,
                           async::Deadline deadline) override {
    const auto request = rpc::parse_message<proto::ReplicasFailedRequest>(body.flatten()).value();
    std::string text = fmt::format("{}/{}:", request.tablet_server_id(), request.incarnation());
    for (const proto::PbFailedReplica& replica : request.replicas())
      text += fmt::format(" {}@{}", replica.table_bucket().bucket_id(), replica.leader_epoch());
    heard.push_back(std::move(text));
    co_await async::sleep_until(loop_, async::Deadline::after(loop_, 10ms, deadline.stop));
    if (away) co_return make_error(ErrorCode::kNetwork, "the coordinator is away");
    co_return rpc::serialize_message(proto::ReplicasFailedResponse());
  }
  Result<rpc::ApiVersion> highest_version(rpc::ApiKey) const override { return rpc::ApiVersion(0); }

  std::vector<std::string> heard;
  bool away = false;

 private:
  async::EventLoop& loop_;
};

Task<bool> stop(FailureReports& reports) {
  co_await reports.stop();
  co_return true;
}

class FailureReportsTest : public ::testing::Test {
 protected:
  ~FailureReportsTest() override { site_.run(stop(reports_)); }
  void fail(int32_t number, int32_t epoch = 0) {
    reports_.add({bucket(number), model::LeaderEpoch(epoch), "the disk is broken"});
  }

  log::testing::SimSite site_{1};
  Listener coordinator_{site_.loop()};
  FailureReports reports_{*site_.runtime, coordinator_, model::ServerId(4), model::Incarnation(7)};
};

// What fails together is told together; what fails while that is told comes next.
TEST_F(FailureReportsTest, OneRequestForAll) {
  for (int32_t number : {2, 0, 1}) fail(number, number);
  site_.world.run_for(1ms);
  fail(3);
  fail(4);
  site_.world.run_for(1min);
  EXPECT_THAT(coordinator_.heard, ElementsAre("4/7: 0@0 1@1 2@2", "4/7: 3@0 4@0"));
}

// Without an answer it is told again, less and less often, in the newest epoch.
TEST_F(FailureReportsTest, UntilItIsAnswered) {
  coordinator_.away = true;
  fail(0);
  fail(1);
  site_.world.run_for(5ms);
  fail(1, 2);
  site_.world.run_for(1min);
  const size_t attempts = coordinator_.heard.size();
  EXPECT_GE(attempts, 10u);
  EXPECT_LE(attempts, 30u);
  coordinator_.away = false;
  site_.world.run_for(1min);
  EXPECT_LE(coordinator_.heard.size(), attempts + 1);
  EXPECT_EQ(coordinator_.heard.back(), "4/7: 0@0 1@2");
}

}  // namespace
}  // namespace strom::server
