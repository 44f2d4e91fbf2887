#include "remote/audit_watch.h"

#include <vector>

#include <gtest/gtest.h>

namespace strom::remote {
namespace {

constexpr int64_t kWatchStartMs = 1'700'000'000'000;
constexpr int64_t kWatchWeekMs = 7 * 86'400'000LL;

model::Timestamp watch_second(int64_t second) { return model::Timestamp(kWatchStartMs + second * 1000); }

TEST(AuditWatch, QuietLogsAreVisitedOncePerMinute) {
  AuditWatch scrubbing(watch_second(0), kWatchWeekMs);
  AuditWatch without_scrubs(watch_second(0), 0);
  int visits = 0;
  for (int64_t second = 1; second <= 3600; ++second) {
    visits += scrubbing.tick(watch_second(second), {}) ? 1 : 0;
    EXPECT_EQ(without_scrubs.tick(watch_second(second), {}).has_value(), second == 1);
  }
  EXPECT_EQ(visits, 60);
}

TEST(AuditWatch, RequestsRolesAndWorkAreSeenAtTheNextTick) {
  AuditWatch watch(watch_second(0), kWatchWeekMs);
  ASSERT_TRUE(watch.tick(watch_second(1), {}));
  EXPECT_FALSE(watch.tick(watch_second(2), {}));
  EXPECT_TRUE(watch.tick(watch_second(3), {.requests = 1}));
  watch.note_work();
  EXPECT_TRUE(watch.tick(watch_second(4), {.requests = 1}));
  EXPECT_FALSE(watch.tick(watch_second(5), {.requests = 1}));
  const auto for_new_leaders = watch.tick(watch_second(6), {.requests = 1, .roles = 1});
  ASSERT_TRUE(for_new_leaders);
  EXPECT_EQ(for_new_leaders->from_ms, watch_second(5).value);
  EXPECT_EQ(for_new_leaders->to_ms, watch_second(61).value);
  EXPECT_TRUE(watch.tick(watch_second(-500), {.requests = 1, .roles = 1})) << "the clock was set back";
}

TEST(AuditWatch, EveryBucketIsScrubbedOncePerInterval) {
  constexpr int64_t kIntervalSeconds = 2000;
  AuditWatch watch(watch_second(0), kIntervalSeconds * 1000);
  ASSERT_TRUE(watch.tick(watch_second(1), {}));
  std::vector<int> scrubs(500);
  for (int64_t second = 2; second <= 1 + 3 * kIntervalSeconds; ++second) {
    const auto window = watch.tick(watch_second(second), {.requests = static_cast<uint64_t>(second / 7)});
    for (size_t i = 0; window && i < scrubs.size(); ++i) {
      const model::BucketId bucket(static_cast<int32_t>(i));
      scrubs[i] += window->contains({model::TableId(4), std::nullopt, bucket}) ? 1 : 0;
    }
  }
  EXPECT_EQ(scrubs, std::vector<int>(scrubs.size(), 3));
}

}  // namespace
}  // namespace strom::remote
