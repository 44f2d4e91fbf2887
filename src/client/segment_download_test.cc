// SegmentDownload returns the batches of its files however the ranges cut them, and reports truncation.
#include "client/segment_download.h"

#include <map>
#include <random>

#include <gtest/gtest.h>

#include "format/log_batch_builder.h"
#include "model/local_paths.h"

namespace strom::client {
namespace {

// Three segments with five one-record batches each.
struct ListedSegments {
  explicit ListedSegments(std::mt19937& random) {
    info.directory = "/log";
    for (int64_t start = 0; start < 15; start += 5) {
      Buffer file;
      for (int64_t offset = start; offset < start + 5; ++offset) {
        format::LogBatchBuilder builder({.schema = model::SchemaId(1)});
        builder.add_row(format::ChangeType::kAppendOnly, Buffer(1 + random() % 200, 'x'));
        Buffer batch = std::move(builder).finish();
        format::stamp(batch, model::Offset(offset), model::Timestamp(1));
        append(file, batch);
      }
      append(all, file);
      info.segments.push_back({std::to_string(start), model::Offset(start), model::Offset(start + 5),
                               static_cast<int32_t>(file.size()), std::nullopt});
      const auto name =
          model::local_paths::log_file(model::local_paths::LogFileKind::kLog, model::Offset(start));
      files[fmt::format("/log/{}/{}", start, name)] = std::move(file);
    }
  }

  Status download(std::mt19937& random, size_t longest_range) {
    SegmentDownload download = SegmentDownload::start(info, model::Offset(0)).value();
    while (!download.done()) {
      const fs::Range range = download.next_range(1 + random() % longest_range);
      const ByteView file = files.at(range.path);
      const ByteView rest = file.subspan(std::min<size_t>(range.offset, file.size()));
      std::vector<Slice> runs;
      const Status added =
          download.add(range, Slice::copy(rest.first(std::min<size_t>(range.length, rest.size()))), runs);
      for (const Slice& run : runs) {
        format::LogBatchIterator batches(run.view(), format::PartialTail::kError);
        while (batches.next().value()) append(received, batches.batch().bytes());
      }
      STROM_TRY(added);
    }
    EXPECT_FALSE(download.has_range_before(model::Offset(INT64_MAX)));
    return {};
  }

  rpc::RemoteLogFetchInfo info;
  std::map<std::string, Buffer> files;
  Buffer all;
  Buffer received;
};

TEST(SegmentDownload, JoinsRangesOfAnySize) {
  for (uint32_t seed = 0; seed < 100; ++seed) {
    std::mt19937 random(seed);
    ListedSegments log(random);
    ASSERT_TRUE(log.download(random, size_t{1} << seed % 12).ok()) << seed;
    ASSERT_EQ(log.received, log.all) << seed;
  }
}

TEST(SegmentDownload, TruncatedFileFailsAfterItsWholeBatches) {
  for (uint32_t seed = 0; seed < 100; ++seed) {
    std::mt19937 random(seed);
    ListedSegments log(random);
    Buffer& first = log.files.begin()->second;
    first.resize(random() % first.size());
    format::LogBatchIterator batches(first, format::PartialTail::kAllowed);
    Buffer whole;
    while (batches.next().value()) append(whole, batches.batch().bytes());
    ASSERT_EQ(log.download(random, size_t{1} << seed % 12).code(), ErrorCode::kCorruptRecord) << seed;
    ASSERT_EQ(log.received, whole) << seed;
  }
}

TEST(SegmentDownload, RangesPastTheEndOfAScanAreNotWorthPrefetching) {
  std::mt19937 random(1);
  const ListedSegments log(random);
  SegmentDownload download = SegmentDownload::start(log.info, model::Offset(0)).value();
  const auto half = static_cast<uint64_t>(log.info.segments[0].size) / 2;
  EXPECT_EQ(download.next_range(half).length, half);
  EXPECT_FALSE(download.has_range_before(model::Offset(2)));
  EXPECT_TRUE(download.has_range_before(model::Offset(4)));
  EXPECT_EQ(download.next_range(UINT64_MAX).offset, half);
  EXPECT_FALSE(download.has_range_before(model::Offset(5)));
  EXPECT_TRUE(download.has_range_before(model::Offset(6)));
}

}  // namespace
}  // namespace strom::client
