#include "server/storage/failed_deletions.h"

#include <random>

#include <gtest/gtest.h>

namespace strom::server {
namespace {

Status denied_deletion() { return make_error(ErrorCode::kStorage, "denied"); }

TEST(FailedDeletions, KeepsALimitedNumberOfPaths) {
  FailedDeletions failed;
  for (size_t i = 0; i < 2 * FailedDeletions::kMaxPaths; ++i)
    ASSERT_FALSE(failed.record(fmt::format("/log/t/{}", i), true, denied_deletion()).ok());
  EXPECT_EQ(failed.size(), FailedDeletions::kMaxPaths);
  ASSERT_TRUE(failed.record("/log/t", true, Status()).ok());
  EXPECT_EQ(failed.size(), 0U);
}

// Bucket 1 must not be confused with buckets 10 and 11.
TEST(FailedDeletions, ABucketWaitsExactlyWhileOneOfItsFilesIsLeft) {
  std::mt19937 random(1);
  FailedDeletions failed;
  std::map<uint64_t, std::set<uint64_t>> left;
  for (int step = 0; step < 2000; ++step) {
    const uint64_t bucket = random() % 12;
    const uint64_t file = random() % 3;
    const std::string directory = fmt::format("/log/t/{}", bucket);
    const std::string path = fmt::format("{}/{}", directory, file);
    if (const uint64_t action = random() % 3; action == 0) {
      (void)failed.record(path, false, denied_deletion());
      left[bucket].insert(file);
    } else if (action == 1) {
      (void)failed.record(path, false, Status());
      left[bucket].erase(file);
    } else {
      (void)failed.record(directory, true, Status());
      left[bucket].clear();
    }
    for (const auto& [id, files] : left) {
      ASSERT_EQ(failed.take_retry(fmt::format("/log/t/{}", id)),
                files.empty() ? FailedDeletions::Retry::kNone : FailedDeletions::Retry::kWait);
    }
  }
}

}  // namespace
}  // namespace strom::server
