// Reads that return file ranges, compared with reads that copy.
#include "log/range_reader.h"

#include <gtest/gtest.h>

#include "format/log_batch_builder.h"
#include "log/log_testing.h"

namespace strom::log {
namespace {

using model::Offset;
using model::SchemaId;

class RangeReads : public ::testing::Test {
 protected:
  RangeReads() { site_.disk().cache_miss_chance = 0; }
  void TearDown() override { site_.close(std::move(log_)); }

  // Appends `count` batches of one row.
  void add(size_t count, size_t row_bytes, int16_t schema = 1) {
    format::LogBatchBuilder builder({.schema = SchemaId(schema)});
    builder.add_row(format::ChangeType::kAppendOnly, Buffer(row_bytes, static_cast<uint8_t>(count)));
    testing::append_to(site_, *log_, testing::concatenated(std::vector(count, std::move(builder).finish())));
  }

  Result<ReadResult> try_read(int64_t from, FileRangeTerms terms = {testing::kNoBound}) {
    return site_.run(
        log_->read({.from = Offset(from), .upper_bound = testing::kNoBound, .file_range = terms}));
  }
  async::FileRange range_at(int64_t from, FileRangeTerms terms = {testing::kNoBound}) {
    return try_read(from, terms).value().range;
  }
  Result<Slice> load(const async::FileRange& range) {
    return site_.run(async::read_range(site_.loop(), range));
  }

  void reopen() {
    site_.close(std::move(log_));
    site_.restart(true);
    log_ = site_.log();
  }

  testing::SimSite site_{1};
  std::unique_ptr<Log> log_ = site_.log();
};

// Over runs of small and large batches, any request gets the batches that a copying read up to the stable
// end gets. It gets them as a range whenever they are large enough.
TEST_F(RangeReads, MatchCopyingReads) {
  async::SimWorld& world = site_.world;
  for (int run = 0; run < 12; ++run) {
    run % 2 == 0 ? add(world.random(300, 1500), world.random(1, 600))
                 : add(world.random(1, 4), world.random(10'000, 150'000));
  }
  const auto offset = [&] { return Offset(static_cast<int64_t>(world.random(0, log_->end_offset().value))); };
  int ranges = 0;
  for (int i = 0; i < 300; ++i) {
    if (i == 150) site_.run(log_->flush()).value();  // moves the index to its file
    ReadRequest request{.from = offset(),
                        .upper_bound = world.chance(0.7) ? testing::kNoBound : offset(),
                        .max_bytes = world.random(0, 400'000),
                        .at_least_one_batch = world.chance(0.5),
                        .largest_batch = world.random(0, 200'000)};
    const Offset stable_end = world.chance(0.7) ? log_->end_offset() : offset();
    const ReadResult whole = site_.run(log_->read(request)).value();
    request.file_range = FileRangeTerms{stable_end};
    const ReadResult found = site_.run(log_->read(request)).value();
    request.file_range.reset();
    request.upper_bound = std::min(request.upper_bound, stable_end);
    const ReadResult stable = site_.run(log_->read(request)).value();

    const bool is_range = found.range.size > 0;
    ASSERT_EQ(is_range, stable.records.size() >= kMinFileRangeBytes) << i;
    const ReadResult& expected = is_range ? stable : whole;
    const Slice bytes = is_range ? load(found.range).value() : found.records;
    ASSERT_TRUE(as_text(bytes.view()) == as_text(expected.records.view())) << i;
    EXPECT_EQ(found.base_offset, expected.base_offset);
    EXPECT_EQ(found.next_offset, expected.next_offset);
    EXPECT_EQ(found.too_large, expected.too_large);
    ranges += is_range;
  }
  EXPECT_GT(ranges, 100);
}

TEST_F(RangeReads, ListLargeBatchesForAReaderThatReplacesHeaders) {
  const FileRangeTerms terms{.stable_end = testing::kNoBound, .replaces_headers = true};
  add(20, 10'000);
  add(3, 50'000);
  EXPECT_EQ(range_at(0, terms).size, 0u);
  const ReadResult read = try_read(20, terms).value();
  ASSERT_EQ(read.range_batches.size(), 3u);
  for (size_t i = 0; i < 3; ++i) {
    EXPECT_EQ(read.range_batches[i].offset, Offset(static_cast<int64_t>(20 + i)));
    EXPECT_EQ(read.range_batches[i].position, read.range.offset + i * read.range.size / 3);
  }
}

TEST_F(RangeReads, ReadLittleOfSmallBatches) {
  add(12'000, 50);
  const uint64_t before = site_.disk().read_bytes();
  const size_t size = range_at(0).size;
  EXPECT_GT(size, 1'000'000u);
  EXPECT_LT(site_.disk().read_bytes() - before, size / 50);
}

// One old batch among small ones is found too, although their headers are usually skipped.
TEST_F(RangeReads, CopyBatchesOfOlderSchemas) {
  add(1000, 100, 2);
  add(1, 100, 1);
  add(1000, 100, 2);
  const FileRangeTerms terms{testing::kNoBound, SchemaId(2)};
  EXPECT_EQ(range_at(0, terms).size, 0u);
  EXPECT_EQ(range_at(1000, terms).size, 0u);
  EXPECT_GT(range_at(1001, terms).size, 0u);
}

TEST_F(RangeReads, CheckHeadersAgainAfterAnEviction) {
  add(2000, 100);
  site_.disk().cache_miss_chance = 1;
  const size_t size = try_read(0).value().records.size();
  site_.disk().cache_miss_chance = 0;
  site_.disk().flip_bit(site_.path_of("00000000000000000000.log"), size / 2, 0);  // a base offset
  EXPECT_EQ(try_read(0).code(), ErrorCode::kLogStorage);
}

// INV-8: after a restart, the first read copies and checks the CRCs.
TEST_F(RangeReads, CoverOnlyVerifiedBatches) {
  add(4, 50'000);
  reopen();
  EXPECT_EQ(range_at(0).size, 0u);
  EXPECT_GT(range_at(0).size, 200'000u);
  reopen();
  site_.disk().flip_bit(site_.path_of("00000000000000000000.log"), 60'000, 0);
  EXPECT_EQ(try_read(0).code(), ErrorCode::kLogStorage);
  EXPECT_EQ(log_->damaged_segments(), 1u);
}

TEST_F(RangeReads, AreRevokedOnlyByATruncationOfTheirBatches) {
  add(6, 50'000);
  async::FileRange range = range_at(0, {Offset(3)});
  site_.run(log_->truncate_to(Offset(3))).value();
  EXPECT_TRUE(load(range).ok());
  site_.run(log_->truncate_to(Offset(2))).value();
  add(3, 50'000);
  EXPECT_EQ(load(range).code(), ErrorCode::kLogStorage);
  range = {};
  range = range_at(2);
  EXPECT_TRUE(load(range).ok());
  site_.close(std::move(log_));
  EXPECT_FALSE(load(range).ok());
  log_ = site_.log();
}

// The site's file cache lends one file at a time.
TEST_F(RangeReads, OutliveTheirSegmentAndAreLimitedInNumber) {
  add(2, 50'000);
  site_.run(log_->roll()).value();
  add(2, 50'000);
  async::FileRange range = range_at(0);
  ASSERT_EQ(site_.run(log_->delete_segments_before(Offset(2), [](const auto&) { return true; })).value(), 1u);
  EXPECT_EQ(testing::bases_of(load(range).value()), testing::numbers(0, 2));
  try_read(2).value();  // opens the file, if the cache has dropped it
  EXPECT_EQ(testing::bases_of(try_read(2).value().records), testing::numbers(2, 4));
  range = {};
  EXPECT_GT(range_at(2).size, 0u);
}

}  // namespace
}  // namespace strom::log
