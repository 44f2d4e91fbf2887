#include "remote/wal/replay.h"

#include <gtest/gtest.h>

#include "base/crc32c.h"
#include "log/log_testing.h"

namespace strom::remote::wal {
namespace {

using model::Offset;

// Each object has a batch of a neighbour, and most have some one-row batches of `term`. Up to four objects
// were in flight at once.
struct RandomStream {
  static constexpr uint64_t kObjects = 10;

  explicit RandomStream(uint64_t seed) : site(seed) {
    site.run(stream.create()).value();
    for (uint64_t number = 0; number < kObjects; ++number) {
      const size_t padding = site.world.chance(0.01) ? 300'000 : 10;  // more than the scanner's first read
      std::vector chunks{
          chunk({log::testing::bucket(1), term.epoch}, static_cast<int64_t>(number), 1, padding)};
      const auto rows = static_cast<int64_t>(site.world.random(0, 3));
      if (rows > 0) chunks.push_back(chunk(term, starts.back(), rows, 10));
      starts.push_back(starts.back() + rows);
      const uint64_t stored_before = number - std::min(number, site.world.random(0, 3));
      vouched = std::max(vouched, stored_before);
      site.run(files->write(site.loop(), stream.object_path(number),
                            encode_object({stream.name(), number}, stored_before, chunks)))
          .value();
    }
  }

  static Chunk chunk(const Term& of, int64_t base, int64_t rows, size_t payload) {
    Buffer bytes;
    for (int64_t i = 0; i < rows; ++i)
      append(bytes, log::testing::make_batch({.payload = payload, .base_offset = base + i}));
    return {{of, Offset(0), Offset(base), Offset(base + rows), static_cast<uint32_t>(bytes.size()),
             crc32c(bytes)},
            Slice::copy(bytes)};
  }

  int64_t offset_between(int64_t low, int64_t high) {
    return static_cast<int64_t>(site.world.random(static_cast<uint64_t>(low), static_cast<uint64_t>(high)));
  }

  // Returns the number of the object that it removes.
  uint64_t make_gap() {
    const uint64_t number = site.world.random(0, kObjects - 1);
    site.run(files->remove(site.loop(), stream.object_path(number))).value();
    return number;
  }

  Status replay(uint64_t floor, int64_t from, std::optional<Offset> until) {
    reached = from;
    const auto sink = [this](const Slice& batches) {
      for (const auto& header : log::testing::headers_of(batches))
        EXPECT_EQ(header.base_offset.value, reached++);
      return async::ready(Status());
    };
    return site.run(replay_stream(stream, floor, {{term, Offset(from), until, sink}})).at(0);
  }

  log::testing::SimSite site;
  std::unique_ptr<fs::FileSystem> files = fs::open_file_system(*site.runtime, "/remote").value();
  const Stream stream{{*files, site.loop()}, "0-0000000000000001"};
  const Term term{log::testing::bucket(0), model::LeaderEpoch(2)};
  std::vector<int64_t> starts{0};  // the term's offset before each object, and at the end
  uint64_t vouched = 0;
  int64_t reached = 0;
};

TEST(WalReplay, OpenSpanIsSealedAndEndsAtAGapUnlessTheObjectWasKnownToBeStored) {
  for (uint64_t seed = 0; seed < 100; ++seed) {
    SCOPED_TRACE(seed);
    RandomStream wal(seed);
    const uint64_t gap = wal.make_gap();
    const uint64_t floor = wal.site.world.random(0, RandomStream::kObjects);
    const Status done = wal.replay(floor, wal.offset_between(0, wal.starts[gap]), std::nullopt);
    EXPECT_EQ(wal.reached, wal.starts[gap] < wal.starts[gap + 1] ? wal.starts[gap] : wal.starts.back());
    EXPECT_TRUE(wal.site.run(wal.stream.read_seal(1)).value().value().covers(wal.term));
    ASSERT_EQ(done.ok(), gap >= std::max(floor, wal.vouched));
    if (done.ok()) continue;
    EXPECT_EQ(done.code(), ErrorCode::kCorruptRecord);
    EXPECT_TRUE(done.error().message.contains(wal.stream.object_path(gap))) << done.error().message;
  }
}

TEST(WalReplay, ClosedSpanFailsExactlyIfItsOwnOffsetsAreMissing) {
  for (uint64_t seed = 0; seed < 100; ++seed) {
    SCOPED_TRACE(seed);
    RandomStream wal(seed);
    const uint64_t gap = wal.make_gap();
    const int64_t from = wal.offset_between(0, wal.starts.back());
    const int64_t until = wal.offset_between(from, wal.starts.back());
    const int64_t first_lost = std::max(from, wal.starts[gap]);
    const bool is_whole = first_lost >= std::min(until, wal.starts[gap + 1]);
    EXPECT_EQ(wal.replay(0, from, Offset(until)).ok(), is_whole);
    EXPECT_EQ(wal.reached, is_whole ? until : first_lost);
    EXPECT_EQ(wal.site.run(wal.stream.list())->seals, 1u);
  }
}

TEST(WalReplay, TrimmedObjectsAreNoGap) {
  for (uint64_t start = 1; start <= RandomStream::kObjects; ++start) {
    RandomStream wal(start);
    for (const uint64_t to : {start - 1, start, start / 2})
      wal.site.run(wal.stream.trim(fs::ReleasePermit::from_coordinator(), to)).value();
    const StreamListing listing = wal.site.run(wal.stream.list()).value();
    EXPECT_EQ(listing.objects.size(), RandomStream::kObjects - start);
    EXPECT_EQ(listing.start_markers, std::vector{start});
    EXPECT_TRUE(wal.replay(RandomStream::kObjects, wal.starts[start], std::nullopt).ok());
    EXPECT_EQ(wal.reached, wal.starts.back());
  }
}

}  // namespace
}  // namespace strom::remote::wal
