#include "process/spare_disk.h"

#include <gtest/gtest.h>

namespace strom::process {
namespace {

TEST(SpareDisk, NeverTakesADiskPastTheLimitForWrites) {
  constexpr int64_t kCapacity = 100'000;
  for (int64_t available = 0; available <= kCapacity; available += 250) {
    const int64_t left = available - spare_disk_bytes(kCapacity, available);
    EXPECT_LE(left, available);
    EXPECT_GE(left, std::min<int64_t>(available, 15'000));
  }
  EXPECT_EQ(spare_disk_bytes(kCapacity, 50'000), 33'000);
  EXPECT_EQ(spare_disk_bytes("/no/such/directory"), 0);
}

}  // namespace
}  // namespace strom::process
