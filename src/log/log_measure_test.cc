// Log::measure() against Log::read().
#include <random>

#include <gtest/gtest.h>

#include "log/log.h"
#include "log/log_testing.h"

namespace strom::log {
namespace {

using model::Offset;

TEST(LogMeasure, GivesTheSizeOfTheRead) {
  int measured = 0;
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    std::mt19937_64 random(seed);
    testing::SimSite site(seed, testing::small_segments());
    auto log = site.log();
    for (int i = 0; i < 40; ++i)
      testing::append_to(site, *log, testing::batch({.records = 1 + static_cast<int32_t>(random() % 4)}));
    const auto end = static_cast<uint64_t>(log->end_offset().value);
    for (int i = 0; i < 200; ++i) {
      const ReadRequest request{.from = Offset(static_cast<int64_t>(random() % (end + 1))),
                                .upper_bound = Offset(static_cast<int64_t>(random() % (end + 3))),
                                .max_bytes = 100 + random() % 2000,
                                .at_least_one_batch = false};
      const ReadResult read = site.run(log->read(request)).value();
      const std::optional<BatchExtent> extent = log->measure(request);
      if (!extent) continue;
      measured += extent->batches > 0 ? 1 : 0;
      EXPECT_EQ(extent->next_offset, read.next_offset) << "seed " << seed;
      EXPECT_EQ(extent->bytes, read.records.size()) << "seed " << seed;
      EXPECT_EQ(extent->batches, testing::headers_of(read.records).size()) << "seed " << seed;
    }
    EXPECT_FALSE(log->measure({.from = log->end_offset() + 1, .upper_bound = testing::kNoBound}));
    site.close(std::move(log));
  }
  EXPECT_GT(measured, 100);
}

}  // namespace
}  // namespace strom::log
