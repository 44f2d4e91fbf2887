#include "async/backoff.h"

#include <gtest/gtest.h>

namespace strom::async {
namespace {

// Pauses double up to the longest, and end with the first success.
TEST(Backoff, Grows) {
  Backoff backoff({.first = std::chrono::milliseconds(100), .longest = std::chrono::milliseconds(300)});
  EXPECT_EQ(backoff.next(0), std::chrono::milliseconds(100));
  EXPECT_EQ(backoff.next(0), std::chrono::milliseconds(200));
  EXPECT_EQ(backoff.next(0), std::chrono::milliseconds(300));
  EXPECT_GE(backoff.next(UINT64_MAX), std::chrono::milliseconds(150));
  backoff.reset();
  EXPECT_EQ(backoff.next(0), std::chrono::milliseconds(100));
}

TEST(Backoff, StaysShortDuringAFailoverAndGrowsAfterwards) {
  Backoff backoff({.first = std::chrono::milliseconds(50), .longest = std::chrono::milliseconds(300)});
  EXPECT_EQ(backoff.next_during_failover(0), std::chrono::milliseconds(50));
  for (int i = 1; i < 20; ++i) EXPECT_EQ(backoff.next_during_failover(0), std::chrono::milliseconds(100));
  EXPECT_EQ(backoff.next_during_failover(0), std::chrono::milliseconds(200));
  EXPECT_EQ(backoff.next_during_failover(0), std::chrono::milliseconds(300));
}

}  // namespace
}  // namespace strom::async
