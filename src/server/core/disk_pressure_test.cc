#include "server/core/disk_pressure.h"

#include <random>

#include <gtest/gtest.h>

namespace strom::server {
namespace {

DiskPressure pressure_at(uint64_t used) {
  return DiskPressure::of({.total_bytes = 1'000'000, .free_bytes = 1'000'000 - used}, {0.85, 0.80},
                          used >= 850'000);
}

LocalLog local_log(int32_t id, uint64_t closed, uint64_t active) {
  return {{model::TableId(1), std::nullopt, model::BucketId(id)}, closed, active};
}

TEST(DiskPressure, BeginsBelowTheRecoveryRatio) {
  EXPECT_EQ(pressure_at(740'000).excess_bytes, 0U);
  EXPECT_NEAR(static_cast<double>(pressure_at(760'000).excess_bytes), 60'000, 1);
}

TEST(DiskPressure, OtherFilesCauseNoSmallUploads) {
  EXPECT_TRUE(choose_uploads({local_log(0, 0, 100), local_log(1, 0, 900)}, pressure_at(840'000)).empty());
}

TEST(DiskPressure, AStuckUploadDoesNotHoldBackOthers) {
  std::vector logs{local_log(0, 500'000, 0), local_log(1, 0, 100'000)};
  EXPECT_EQ(choose_uploads(logs, pressure_at(760'000)).size(), 1U);
  logs[0].overdue = true;
  EXPECT_EQ(choose_uploads(logs, pressure_at(760'000)).size(), 2U);
}

TEST(DiskPressure, UploadsCoverTheExcessWithoutASpareOne) {
  for (uint64_t seed = 0; seed < 300; ++seed) {
    std::mt19937_64 random(seed);
    std::vector<LocalLog> logs;
    uint64_t used = 0;
    const uint64_t largest = 100 + random() % 50'000;
    for (int32_t id = 0; used < 760'000; ++id) {
      logs.push_back(local_log(id, random() % 20 == 0 ? random() % largest : 0, random() % largest));
      used += logs.back().closed_bytes + logs.back().active_bytes;
    }
    const DiskPressure pressure = pressure_at(used);
    uint64_t freed = 0;
    for (const model::TableBucket& bucket : choose_uploads(logs, pressure)) {
      EXPECT_LT(freed, pressure.excess_bytes) << seed;
      freed += logs[static_cast<size_t>(bucket.bucket.value)].next_eviction_bytes();
    }
    EXPECT_GE(freed, pressure.excess_bytes) << seed;
  }
}

}  // namespace
}  // namespace strom::server
