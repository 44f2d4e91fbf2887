#include "server/core/batch_order.h"

#include <gtest/gtest.h>

#include "async/sim.h"

namespace strom::server {
namespace {

class BatchOrderTest : public ::testing::Test {
 protected:
  static BatchOrder::Batch batch(int64_t sequence, int64_t writer = 1) {
    return {model::WriterId(writer), 7, model::BatchSequence(static_cast<int32_t>(sequence & INT32_MAX))};
  }
  BatchRank refuse(const BatchOrder::Batch& refused) {
    return BatchOrder::Request(order_, loop_).add(refused);
  }

  async::SimWorld world_{1};
  std::unique_ptr<async::SimRuntime> runtime_ = world_.add_machine("server").boot();
  async::EventLoop& loop_ = runtime_->loop(0);
  BatchOrder order_{false};
};

// A client sends up to five batches at once until the first resumes, and any of them may be refused. After a
// failover, its first batches went to the previous leader.
TEST_F(BatchOrderTest, OnlyTheOldestBatchMayResume) {
  for (int64_t writer = 0; writer < 500; ++writer) {
    const int64_t oldest = INT32_MAX - static_cast<int64_t>(world_.random(0, 8));
    const model::LeaderEpoch epoch(static_cast<int32_t>(writer % 2));
    int64_t first = oldest + epoch.value * static_cast<int64_t>(world_.random(0, 4));
    bool resumed = false;
    for (int round = 0; round < 3; ++round, first = oldest) {
      std::vector<std::unique_ptr<BatchOrder::Request>> requests;
      for (int64_t sequence = first; sequence < oldest + 5; ++sequence) {
        requests.push_back(std::make_unique<BatchOrder::Request>(order_, loop_));
        const bool resumes = may_resume(requests.back()->add(batch(sequence, writer)), epoch);
        ASSERT_TRUE(!resumes || sequence == oldest) << writer;
        resumed = resumed || resumes;
        if (world_.chance(0.5)) requests[world_.random(0, requests.size() - 1)].reset();
      }
    }
    EXPECT_TRUE(resumed) << writer;
  }
}

TEST_F(BatchOrderTest, AnAbandonedBatchStopsBlockingLaterOnes) {
  EXPECT_EQ(refuse(batch(4)), BatchRank::kOldestHere);
  EXPECT_EQ(refuse(batch(5)), BatchRank::kAfterRefused);
  EXPECT_EQ(refuse(batch(5)), BatchRank::kAfterRefused);
  world_.run_for(BatchOrder::kRetryTimeout);
  EXPECT_EQ(refuse(batch(5)), BatchRank::kUnknown);
  EXPECT_EQ(refuse(batch(5)), BatchRank::kOldest);
}

TEST_F(BatchOrderTest, AForgottenRefusalLetsNoBatchOvertake) {
  for (size_t writer = 0; writer < 2 * BatchOrder::kMaxRefusals; ++writer)
    refuse(batch(4, static_cast<int64_t>(writer)));
  EXPECT_EQ(refuse(batch(5)), BatchRank::kUnknown);
}

}  // namespace
}  // namespace strom::server
