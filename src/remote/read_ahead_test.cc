// Read-ahead, in counts of requests and in simulated time: a sequential reader seldom waits for the store, a
// seek costs one block, and all readers stay within the budget.
#include "remote/read_ahead.h"

#include <algorithm>
#include <random>

#include <gtest/gtest.h>

#include "async/join.h"
#include "fs/distant_files_testing.h"
#include "fs/transfer_budget.h"
#include "log/log_testing.h"
#include "remote/index_builder.h"
#include "remote/segment_reader.h"

namespace strom::remote {
namespace {

using namespace std::chrono_literals;

// A remote log of one-record batches, 30 ms away.
class DistantLog final : public LogStore {
 public:
  struct Shape {
    int64_t segments = 1;
    int64_t batches = 40;  // per segment
    size_t payload = 100'000;
    uint64_t budget = 128 << 20;
  };

  explicit DistantLog(Shape shape) : end(shape.segments * shape.batches) {
    store.use_budget(fs::TransferBudget::create(shape.budget));
    for (int64_t start = 0; start < end; start += shape.batches) add_segment(start, shape);
  }
  DistantLog(const DistantLog&) = delete;
  DistantLog& operator=(const DistantLog&) = delete;
  ~DistantLog() override { site.run(fs::finished(prefetcher_.stop())); }

  async::EventLoop& loop() const override { return site.runtime->loop(0); }
  fs::FileSystem& files() const override { return store; }
  BlockCache& cache() override { return cache_; }
  Prefetcher& prefetcher() override { return prefetcher_; }
  bool uploads() const override { return false; }
  async::Task<Result<std::optional<model::RemoteLogNode>>> read_node(model::TableBucket) override {
    co_return std::optional<model::RemoteLogNode>();
  }

  // Reads once, checks the batches, and returns the offset after them.
  async::Task<Result<int64_t>> read(int64_t from, size_t max_bytes = 1 << 20) {
    const ReadAhead ahead{*this, cache_, directory_, segments_, model::Offset(end)};
    SegmentReader reader(ahead, segment_of(from));
    const log::ReadResult result = STROM_CO_TRY(co_await reader.read(
        {.from = model::Offset(from), .upper_bound = log::testing::kNoBound, .max_bytes = max_bytes}));
    EXPECT_GT(result.next_offset.value, from);
    EXPECT_EQ(log::testing::bases_of(result.records), log::testing::numbers(from, result.next_offset.value));
    co_return result.next_offset.value;
  }

  // Reads at least the offsets from `from` to `to`, with a pause after each read. Returns the time taken.
  async::Task<Result<async::Duration>> scan(int64_t from, int64_t to, async::Duration pause = 0ms) {
    const async::Instant began = loop().now();
    while (from < to) {
      from = STROM_CO_TRY(co_await read(from));
      co_await async::sleep_until(loop(), async::Deadline::after(loop(), pause));
    }
    co_return loop().now() - began;
  }

  std::string file_of(int64_t offset) const {
    return segment_file(directory_, segment_of(offset), model::local_paths::LogFileKind::kLog);
  }
  size_t count_requests(std::string_view suffix) const {
    return static_cast<size_t>(std::ranges::count_if(
        store.requests, [&](const std::string& path) { return path.ends_with(suffix); }));
  }
  fs::TransferBudget::Usage usage() const { return store.budget()->usage(); }

  log::testing::SimSite site{1};
  mutable fs::DistantFiles store{*site.runtime};
  const std::shared_ptr<ReaderCount> readers = std::make_shared<ReaderCount>(0);
  const int64_t end;
  size_t blocks = 0;

 private:
  const model::RemoteSegment& segment_of(int64_t offset) const {
    return *std::ranges::find_if(segments_, [&](const auto& one) { return one.end.value > offset; });
  }

  void add_segment(int64_t start, const Shape& shape) {
    model::RemoteSegment segment{.id = std::to_string(start)};
    segment.start = segment.logical_start = model::Offset(start);
    segment.end = segment.logical_end = model::Offset(start + shape.batches);
    Buffer bytes;
    IndexBuilder index;
    for (int64_t offset = start; offset < segment.end.value; ++offset) {
      const Buffer batch = log::testing::make_batch({.payload = shape.payload, .base_offset = offset});
      index.add(format::LogBatchHeader::parse(batch).value(), batch, segment.start, bytes.size());
      append(bytes, batch);
    }
    segment.bytes = bytes.size();
    blocks += (bytes.size() + kRemoteBlockBytes - 1) / kRemoteBlockBytes;
    segments_.push_back(segment);
    const std::string index_file = segment_file(directory_, segment, model::local_paths::LogFileKind::kIndex);
    site.run(store.direct->write(loop(), file_of(start), std::move(bytes))).value();
    site.run(store.direct->write(loop(), index_file, index.take_offset_index())).value();
  }

  const std::string directory_ = "/remote/log";
  std::vector<model::RemoteSegment> segments_;
  BlockCache cache_{12 << 20};
  Prefetcher prefetcher_{*this, readers};
};

// The reader takes 8 ms per MiB, so without read-ahead it would wait four times as long as it works.
TEST(ReadAhead, SequentialReaderOverlapsRequestsAcrossSegmentsAndFetchesEachBlockOnce) {
  DistantLog log({.segments = 12});
  const async::Duration time = log.site.run(log.scan(0, log.end, 8ms)).value();
  EXPECT_GE(log.store.most_in_flight, 4u);
  EXPECT_EQ(log.count_requests(".log"), log.blocks);
  EXPECT_EQ(log.count_requests(".index"), 0u);
  EXPECT_EQ(log.usage().leased_bytes, 0u);

  DistantLog nearby({.segments = 12});
  nearby.store.delay = [](const std::string&) { return 0ms; };
  EXPECT_LT(time, nearby.site.run(nearby.scan(0, nearby.end, 8ms)).value() * 5 / 4);
}

TEST(ReadAhead, WindowSpansManySmallSegments) {
  DistantLog log({.segments = 200, .batches = 1, .payload = 10});
  EXPECT_LT(log.site.run(log.scan(0, log.end)).value(), 15 * 30ms);
  EXPECT_EQ(log.store.requests.size(), 200u);
  EXPECT_LE(log.store.most_in_flight, kMaxReadAheadBlocks);
}

TEST(ReadAhead, SeekFetchesOneBlockEvenBesideACachedOne) {
  DistantLog log({.segments = 2});
  for (const int64_t offset : {5, 15, 25, 45}) {
    const size_t before = log.count_requests(".log");
    ASSERT_TRUE(log.site.run(log.read(offset)).ok());
    ASSERT_TRUE(log.site.run(log.read(offset)).ok());
    log.site.world.run_for(1s);
    EXPECT_EQ(log.count_requests(".log"), before + 1) << offset;
  }
  EXPECT_EQ(log.usage().peak_bytes, 0u);
}

TEST(ReadAhead, MemoryDoesNotGrowWithTheData) {
  constexpr uint64_t kBudget = 8 << 20;
  for (const int64_t segments : {2, 20}) {
    DistantLog log({.segments = segments, .batches = 30, .budget = kBudget});
    ASSERT_TRUE(log.site.run(log.scan(0, log.end)).ok());
    EXPECT_GT(log.usage().peak_bytes, 0u);
    EXPECT_LE(log.usage().peak_bytes, kBudget / 2);
    EXPECT_LE(log.store.most_bytes_in_flight, kBudget / 2 + kRemoteBlockBytes);
  }
}

// The first reader has the whole budget when the others begin.
TEST(ReadAhead, ReadersShareTheBudgetEqually) {
  DistantLog log({.segments = 18, .budget = 24 << 20});
  ASSERT_TRUE(log.site.run(log.scan(0, 60)).ok());
  ASSERT_GT(log.usage().leased_bytes, 10u << 20);
  std::vector<async::Task<Result<async::Duration>>> scans;
  for (const int64_t from : {60, 280, 500}) scans.push_back(log.scan(from, from + 200));
  const auto times = log.site.run(async::when_all(log.loop(), std::move(scans)));
  // Without a share, a reader would wait 30 ms for each of its 20 blocks.
  for (const auto& time : times) EXPECT_LT(time.value(), 12 * 30ms);
  EXPECT_LE(log.usage().peak_bytes, 12u << 20);
}

TEST(ReadAhead, PausedReaderShrinksToItsShareAndThenReleasesAll) {
  DistantLog log({.segments = 6, .budget = 24 << 20});
  ASSERT_TRUE(log.site.run(log.scan(0, 60)).ok());
  ASSERT_GT(log.usage().leased_bytes, 10u << 20);
  *log.readers += 3;  // These are on other shards.
  log.site.world.run_for(3s);
  EXPECT_GT(log.usage().leased_bytes, 0u);
  EXPECT_LE(log.usage().leased_bytes, 3u << 20);
  log.site.world.run_for(kReaderLifetime);
  EXPECT_EQ(log.usage().leased_bytes, 0u);
  EXPECT_EQ(log.readers->load(), 3u);
}

TEST(ReadAhead, ReadersInStepShareTheirRequests) {
  DistantLog log({.segments = 4});
  ASSERT_TRUE(log.site.run(log.read(0)).ok());
  std::vector<async::Task<Result<async::Duration>>> scans;
  scans.reserve(3);
  for (int i = 0; i < 3; ++i) scans.push_back(log.scan(0, log.end));
  for (const auto& time : log.site.run(async::when_all(log.loop(), std::move(scans)))) EXPECT_TRUE(time.ok());
  EXPECT_EQ(log.count_requests(".log"), log.blocks);
}

TEST(ReadAhead, FailedBlockFailsOnlyItsOwnReadAndIsFetchedAgain) {
  DistantLog log({.segments = 20, .batches = 1, .payload = 10});
  log.store.fails = [file = log.file_of(13)](const std::string& path) { return path == file; };
  ASSERT_TRUE(log.site.run(log.scan(0, 13)).ok());
  EXPECT_EQ(log.site.run(log.read(13)).code(), ErrorCode::kStorage);
  log.store.fails = [](const std::string&) { return false; };
  EXPECT_TRUE(log.site.run(log.scan(13, log.end)).ok());
}

TEST(ReadAhead, RepairedFileIsFetchedAgain) {
  DistantLog log({.segments = 20, .batches = 1, .payload = 10});
  fs::FileSystem& files = *log.store.direct;
  const Buffer intact = *log.site.run(files.read(log.loop(), log.file_of(13))).value();
  Buffer corrupt = intact;
  corrupt.back() ^= 1;
  log.site.run(files.write(log.loop(), log.file_of(13), corrupt)).value();
  EXPECT_EQ(log.site.run(log.scan(0, log.end)).code(), ErrorCode::kCorruptRecord);
  log.site.run(files.write(log.loop(), log.file_of(13), intact)).value();
  EXPECT_TRUE(log.site.run(log.scan(13, log.end)).ok());
}

// Readers continue, use only a part of a read, repeat it or seek, while requests fail and overtake each
// other.
TEST(ReadAhead, AnyMixOfReadersGetsTheRightBatches) {
  DistantLog log({.segments = 3, .batches = 100, .payload = 30'000, .budget = 8 << 20});
  async::SimWorld& world = log.site.world;
  log.store.delay = [&world](const std::string&) { return std::chrono::milliseconds(world.random(0, 60)); };
  log.store.fails = [&world](const std::string&) { return world.chance(0.1); };
  std::vector<int64_t> positions(4);
  for (int step = 0; step < 400; ++step) {
    int64_t& from = positions[world.random(0, 3)];
    if (from == log.end || world.chance(0.05)) from = static_cast<int64_t>(world.random(0, 299));
    const auto next = log.site.run(log.read(from, world.random(1, 600'000)));
    ASSERT_TRUE(next.ok() || next.code() == ErrorCode::kStorage);
    if (next.ok()) from = world.chance(0.8) ? *next : (from + *next) / 2;
    if (world.chance(0.01)) world.run_for(kReaderLifetime);
  }
  EXPECT_LE(log.usage().peak_bytes, 4u << 20);
}

TEST(BlockCache, KeepsItsBoundInAnyOrderOfCalls) {
  std::mt19937_64 random(1);
  BlockCache cache(10'000);
  for (int step = 0; step < 5000; ++step) {
    const size_t size = 300 * (random() % 30);
    const std::string key = std::to_string(size);
    if (random() % 2 == 0) cache.add(key, Slice::own(Buffer(size)));
    if (random() % 8 == 0) cache.erase(key);
    const std::optional<Slice> found = random() % 2 == 0 ? cache.find(key) : std::nullopt;
    ASSERT_TRUE(!found || found->size() == size);
    ASSERT_LE(cache.bytes(), 10'000u);
  }
  for (int i = 0; i < 30; ++i) cache.erase(std::to_string(300 * i));
  EXPECT_EQ(cache.bytes(), 0u);
}

}  // namespace
}  // namespace strom::remote
