// Checks the size limit against its definition, on random logs in both tiers.
#include "remote/retention.h"

#include <random>

#include <gtest/gtest.h>

namespace strom::remote {
namespace {

TEST(SizeBound, KeepsTheLimitAndLessThanOneMoreSegment) {
  using model::Offset;
  std::mt19937_64 random(59);
  for (int round = 0; round < 2000; ++round) {
    std::vector<log::SegmentInfo> all;
    for (uint64_t i = 0, count = 1 + random() % 8; i < count; ++i) {
      const auto base = static_cast<int64_t>(10 * i);
      all.push_back({Offset(base), Offset(base + 10), 1 + random() % 100, {}, i + 1 == count});
    }
    const size_t first_local = random() % all.size();
    const size_t uploaded = first_local + random() % (all.size() - first_local);
    model::RemoteLogManifest manifest;
    for (const log::SegmentInfo& one : std::span(all).first(uploaded)) {
      manifest.segments.push_back(
          {"", one.base_offset, one.end_offset, one.base_offset, one.end_offset, {}, one.bytes});
    }
    const auto bytes_from = [&all](Offset offset) {
      uint64_t sum = 0;
      for (const log::SegmentInfo& one : all) sum += one.base_offset >= offset ? one.bytes : 0;
      return sum;
    };
    const uint64_t limit = random() % 400;
    const auto local = std::span(all).subspan(first_local);

    const Offset bound = size_bound(local, &manifest, limit);
    ASSERT_LE(bound, all.back().base_offset) << round;
    ASSERT_TRUE(bound == Offset(0) || bytes_from(bound) >= limit) << round;
    ASSERT_TRUE(bound == all.back().base_offset || bytes_from(bound + 10) < limit) << round;
    ASSERT_LE(size_bound(local, nullptr, limit), bound) << round;
  }
}

}  // namespace
}  // namespace strom::remote
