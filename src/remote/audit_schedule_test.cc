#include "remote/audit_schedule.h"

#include <random>

#include <gtest/gtest.h>

#include "log/log_testing.h"

namespace strom::remote {
namespace {

// Rounds come twice per interval, as they do when backups ask for more.
TEST(AuditSchedule, ReachesEveryBucketWithOnePagePerInterval) {
  constexpr async::Duration kInterval = std::chrono::minutes(1);
  constexpr int64_t kMostPages = 4;
  for (uint64_t seed = 0; seed < 20; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    AuditSchedule::Pages led;
    int64_t cycle = kMostPages * AuditSchedule::kIntervalsPerPage;
    for (auto bucket = static_cast<int32_t>(random() % 40); bucket >= 0; --bucket) {
      const size_t pages = 1 + random() % kMostPages;
      led[log::testing::bucket(bucket)] = pages;
      cycle += static_cast<int64_t>(pages);
    }
    AuditSchedule schedule(kInterval);
    std::map<model::TableBucket, int64_t> checked_in;
    int64_t spent = 0;
    for (int64_t round = 0; round < 6 * cycle; ++round) {
      const auto taken = schedule.take(led, async::Instant{0} + kInterval * round / 2);
      if (!taken) continue;
      ASSERT_LE(spent, round / 2);
      const auto pages = static_cast<int64_t>(led.at(*taken));
      ASSERT_GE(round - checked_in[*taken], 2 * pages * AuditSchedule::kIntervalsPerPage);
      spent += pages;
      checked_in[*taken] = round;
    }
    for (const auto& [bucket, pages] : led) EXPECT_GE(checked_in[bucket], 4 * cycle);
    EXPECT_FALSE(schedule.take({}, async::Instant{0} + kInterval * 10 * cycle).has_value());
  }
}

}  // namespace
}  // namespace strom::remote
