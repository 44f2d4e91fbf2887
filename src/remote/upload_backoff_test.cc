#include "remote/upload_backoff.h"

#include <gtest/gtest.h>

namespace strom::remote {
namespace {

TEST(UploadBackoff, RetriesEveryFiveMinutesInTheEndAndAtOnceAfterASuccess) {
  constexpr async::Duration kInterval = std::chrono::minutes(1);
  const Status failure = Error{ErrorCode::kStorage, "denied"};
  UploadBackoff backoff;
  async::Instant now{0};
  int attempts[2] = {};
  for (int second = 0; second < 7200; ++second, now = now + std::chrono::seconds(1)) {
    if (!backoff.check(now).ok()) continue;
    ++attempts[second / 3600];
    backoff.record(failure, now, kInterval);
  }
  EXPECT_EQ(attempts[1], 12);
  backoff.record(Status(), now, kInterval);
  EXPECT_TRUE(backoff.check(now).ok());
  backoff.record(failure, now, kInterval);
  EXPECT_TRUE(backoff.check(now).ok());
}

}  // namespace
}  // namespace strom::remote
