// LakeProgress against a model that remembers every advance.
#include "replica/lake_progress.h"

#include <map>
#include <random>

#include <gtest/gtest.h>

namespace strom::replica {
namespace {

using model::Offset;
using model::Timestamp;

TEST(LakeProgress, ReleasesNeverEarlyAndSoonAfterTheDelayWithBoundedHistory) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    const Millis delay(random() % 4000);
    LakeProgress progress;
    EXPECT_EQ(progress.end(), std::nullopt);
    std::map<Timestamp, Offset> advances{{Timestamp(INT32_MIN), Offset(0)}};
    const auto in_lake_at = [&](Timestamp time) { return std::prev(advances.upper_bound(time))->second; };
    Timestamp now(0);
    Offset end(0);
    for (int step = 0; step < 500; ++step) {
      now = now + static_cast<int64_t>(1 + random() % 100);
      end = end + static_cast<int64_t>(random() % 3);
      progress.advance(end, now, delay);
      progress.advance(end - 1, now, delay);  // a late notification
      advances[now] = end;
      ASSERT_EQ(progress.end(), end);
      ASSERT_LE(progress.released(now, delay), in_lake_at(now - delay.count()));
      ASSERT_GE(progress.released(now, delay), in_lake_at(now - delay.count() - delay.count() / 16));
      ASSERT_LE(progress.history_size(), 34U);
    }
  }
}

}  // namespace
}  // namespace strom::replica
