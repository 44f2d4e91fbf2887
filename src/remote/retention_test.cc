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

TEST(TailStart, KeepsWhatOneActiveSegmentWouldHold) {
  using model::Offset;
  constexpr uint64_t kSegmentBytes = 100;
  std::mt19937_64 random(26);
  for (int round = 0; round < 2000; ++round) {
    std::vector<log::SegmentInfo> by_size(1, {Offset(0), Offset(0)});
    std::vector<log::SegmentInfo> early = by_size;
    const auto roll = [](auto& log) { log.push_back({log.back().end_offset, log.back().end_offset}); };
    for (uint64_t batches = 1 + (random() % 20); batches > 0; --batches) {
      const uint64_t bytes = 1 + (random() % (random() % 8 == 0 ? 150 : 30));
      const bool is_full = by_size.back().bytes + bytes > kSegmentBytes;
      for (auto* log : {&by_size, &early}) {
        if (is_full && log->back().bytes > 0) roll(*log);
        log->back().bytes += bytes;
        log->back().end_offset = log->back().end_offset + 1;
      }
      if (random() % 3 == 0) roll(early);
    }
    ASSERT_EQ(tail_start(by_size, nullptr, kSegmentBytes), by_size.back().base_offset) << round;
    const Offset tail = tail_start(early, nullptr, kSegmentBytes);
    ASSERT_LE(tail, by_size.back().base_offset) << round;
    const size_t uploaded = random() % early.size();
    model::RemoteLogManifest manifest;
    for (const log::SegmentInfo& one : std::span(early).first(uploaded)) {
      manifest.segments.push_back(
          {"", one.base_offset, one.end_offset, one.base_offset, one.end_offset, {}, one.bytes});
    }
    ASSERT_EQ(tail_start(std::span(early).subspan(uploaded), &manifest, kSegmentBytes), tail) << round;
    ASSERT_LE(tail_start(std::span(early).subspan(uploaded), nullptr, kSegmentBytes), tail) << round;
  }
}

}  // namespace
}  // namespace strom::remote
