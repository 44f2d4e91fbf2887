#include "server/core/disk_guard.h"

#include <gtest/gtest.h>

namespace strom::server {
namespace {

// Writes stop at the limit, stay stopped until the recovery share, and each change is told once (D-7).
TEST(DiskGuard, LocksAtTheLimitAndRecoversBelow) {
  DiskGuard guard;
  const DiskGuard::Limits limits{0.85, 0.80};
  EXPECT_FALSE(guard.update({100, 16}, limits));
  EXPECT_FALSE(guard.locked());
  EXPECT_TRUE(guard.update({100, 15}, limits));
  EXPECT_TRUE(guard.locked());
  EXPECT_FALSE(guard.update({100, 18}, limits));
  EXPECT_TRUE(guard.locked());
  EXPECT_TRUE(guard.update({100, 20}, limits));
  EXPECT_FALSE(guard.locked());
  EXPECT_FALSE(guard.update({0, 0}, limits));
}

// Limits may be altered while the server runs: they count from the next look on.
TEST(DiskGuard, TakesOtherLimits) {
  DiskGuard guard;
  EXPECT_FALSE(guard.update({100, 50}, {0.85, 0.80}));
  EXPECT_TRUE(guard.update({100, 50}, {0.5, 0.4}));
  EXPECT_TRUE(guard.locked());
  EXPECT_TRUE(guard.update({100, 50}, {0.6, 0.5}));
  EXPECT_FALSE(guard.locked());
}

// How much may be written before the limit is reached.
TEST(DiskGuard, KnowsTheRoomLeft) {
  DiskGuard guard;
  guard.update({1000, 500}, {0.75, 0.5});
  EXPECT_EQ(guard.room(), 250u);
  guard.update({1000, 100}, {0.75, 0.5});
  EXPECT_EQ(guard.room(), 0u);
}

// Writers that are faster than the looks at the disk are stopped by what they were allowed; a look is asked
// for in time, once, and not when the disk is known to be full.
TEST(WriteAllowance, EndsWhenItIsUsedUp) {
  WriteAllowance allowance;
  EXPECT_TRUE(allowance.take(1 << 30));  // nobody has looked yet
  int looks = 0;
  allowance.renew_by([&] { ++looks; });
  allowance.renew(false, 100);
  EXPECT_TRUE(allowance.take(40));
  EXPECT_EQ(looks, 0);
  EXPECT_TRUE(allowance.take(20));
  EXPECT_EQ(looks, 1);
  EXPECT_TRUE(allowance.take(90));  // the last one may be larger
  EXPECT_FALSE(allowance.take(1));
  EXPECT_EQ(looks, 1);
  allowance.renew(false, 10);
  EXPECT_TRUE(allowance.take(10));
  EXPECT_EQ(looks, 2);
  allowance.renew(true, 10);
  EXPECT_FALSE(allowance.take(1));
  EXPECT_EQ(looks, 2);
}

}  // namespace
}  // namespace strom::server
