// Reads stored batches as a Fluss client does, and compares the rows with the records.
#include "kafka/arrow_batches.h"

#include <gtest/gtest.h>

#include "format/arrow/reader.h"
#include "kafka/batches_testing.h"
#include "model/topic.h"

namespace strom::kafka {
namespace {

using format::Value;
using model::Offset;

Value bytes_value(const TestRecord::Text& text) {
  return text ? Value(Buffer(text->begin(), text->end())) : Value();
}

format::RowValue row_of(const TestRecord& record) {
  format::ArrayValue headers;
  for (const auto& [key, value] : record.headers)
    headers.elements.emplace_back(format::RowValue{{key, bytes_value(value)}});
  return {{bytes_value(record.key), bytes_value(record.value), format::Timestamp{record.timestamp}, headers}};
}

void append_stored(Buffer& log, const TestRecords& records, const BatchHeader& header = {}) {
  append(log, to_stored(RecordBatch::parse(make_batch(records, header)).value(),
                        {.commit_timestamp = model::Timestamp(77)}));
}

using RowsByOffset = std::map<int64_t, format::RowValue>;

// Adds the rows of the batches, and returns the offset after the last one.
Offset read_converted(const format::ConvertedBatches& converted, const model::DataType& type, Offset next,
                      RowsByOffset& rows) {
  for (const Slice& part : converted.parts) {
    const auto batch = format::LogBatchView::parse(part.view()).value();
    EXPECT_TRUE(batch.crc_ok() && batch.schema() == model::SchemaId(1) &&
                batch.commit_timestamp().value == 77);
    EXPECT_GE(batch.base_offset(), next);
    next = batch.next_offset();
    if (batch.header().is_empty()) continue;
    int64_t offset = batch.base_offset().value;
    std::vector<format::RowValue> read = format::arrow::read_rows(batch.records(), type).value();
    for (format::RowValue& row : read) rows[offset++] = std::move(row);
    EXPECT_EQ(offset, next.value);
  }
  return next;
}

// Whatever the limits and the gaps of compaction are, a reader that continues after each result gets every
// record once, and reaches the end.
TEST(ArrowBatches, AScanGetsEveryRecordAtItsOffset) {
  for (uint64_t seed = 0; seed < 10; ++seed) {
    std::mt19937_64 random(seed);
    Buffer log;
    TestRecords all;
    Offset end(100);
    for (size_t i = 0; i < 8; ++i) {
      const bool sparse = seed % 2 == 1;
      const TestRecords records =
          random_records(random, end.value + (sparse ? 2 : 0), sparse && i == 3 ? 0 : 1 + random() % 40,
                         i == 5 ? 40'000 : 50, sparse ? 30 : 0);
      const int64_t last = (records.empty() ? end.value : records.back().offset) +
                           (sparse ? static_cast<int64_t>(random() % 3) : 0);
      append_stored(log, records,
                    {.base_offset = end,
                     .compression = kAllCompressions[i % 5],
                     .last_offset_delta = static_cast<int32_t>(last - end.value)});
      all.insert(all.end(), records.begin(), records.end());
      end = Offset(last + 1);
    }
    const Offset first(static_cast<int64_t>(100 + random() % 60));
    RowsByOffset rows;
    for (Offset next = first; next < end;) {
      const auto converted = to_arrow(log, {.from = next, .max_bytes = random() % 20'000}).value();
      ASSERT_FALSE(converted.parts.empty()) << "seed " << seed;
      next = read_converted(converted, model::topic_schema().row_type(), next, rows);
      ASSERT_EQ(converted.stopped_at.value_or(end), next) << "seed " << seed;
    }
    RowsByOffset expected;
    for (const TestRecord& record : all) {
      if (record.offset >= first.value) expected[record.offset] = row_of(record);
    }
    EXPECT_TRUE(rows == expected) << "seed " << seed;
  }
}

TEST(ArrowBatches, ProjectsAndEscapesWhatArrowCannotHold) {
  Buffer log;
  append_stored(log, {{0, -1, "k", "v", {{"a\xff", "b"}}}});
  const model::DataType all = model::topic_schema().row_type();
  RowsByOffset rows;
  read_converted(to_arrow(log, {.positions = {2, 3}}).value(),
                 model::DataType::row({all.fields[2], all.fields[3]}), Offset(0), rows);
  const format::RowValue header{{"a\\xff", Buffer{'b'}}};
  EXPECT_EQ(rows[0], (format::RowValue{{Value(), format::ArrayValue{{header}}}}));
}

// The log of three producers whose transactions interleave, and the rows of those that commit.
struct InterleavedLog {
  explicit InterleavedLog(std::mt19937_64& random) {
    for (int step = 0; step < 40; ++step) {
      const auto producer = static_cast<int64_t>(random() % 3);
      random() % 3 == 0 ? finish(producer, random() % 2 == 0) : send(producer, random);
    }
    for (int64_t producer = 0; producer < 3; ++producer) finish(producer, random() % 2 == 0);
  }

  void send(int64_t producer, std::mt19937_64& random) {
    const TestRecords records = random_records(random, end, 1 + random() % 3, 50);
    const Buffer batch =
        make_batch(records, {.base_offset = Offset(end), .flags = BatchHeader::kTransactional});
    append(log, to_stored(RecordBatch::parse(batch).value(),
                          {model::Timestamp(77), model::Producer{producer}.writer()}));
    for (const TestRecord& record : records) open[producer][end++] = row_of(record);
  }

  void finish(int64_t producer, bool commits) {
    RowsByOffset rows = std::exchange(open[producer], {});
    if (!commits && !rows.empty()) aborted.push_back({producer, Offset(rows.begin()->first), Offset(end)});
    if (commits) committed.merge(rows);
    const Buffer marker = make_batch(
        {{end}}, {.base_offset = Offset(end), .flags = BatchHeader::kTransactional | BatchHeader::kControl});
    append(log, to_stored(RecordBatch::parse(marker).value(), {.commit_timestamp = model::Timestamp(77),
                                                               .writer = model::Producer{producer}.writer(),
                                                               .aborts = !commits}));
    ++end;
  }

  Buffer log;
  int64_t end = 0;
  std::map<int64_t, RowsByOffset> open;
  RowsByOffset committed;
  std::vector<model::AbortedRange> aborted;
};

TEST(ArrowBatches, AScanGetsOnlyCommittedRecordsAndPassesTheLastMarker) {
  for (uint64_t seed = 0; seed < 20; ++seed) {
    std::mt19937_64 random(seed);
    const InterleavedLog written(random);
    RowsByOffset rows;
    for (Offset next(0); next.value < written.end;) {
      const ArrowRequest request{
          .from = next, .max_bytes = random() % 4000, .hidden = HiddenBatches(written.aborted)};
      const auto converted = to_arrow(written.log, request).value();
      ASSERT_FALSE(converted.parts.empty()) << "seed " << seed;
      next = read_converted(converted, model::topic_schema().row_type(), next, rows);
    }
    EXPECT_EQ(rows, written.committed) << "seed " << seed;
  }
}

TEST(ArrowBatches, ReportsTheSizeOfABatchThatDoesNotFit) {
  Buffer log;
  append_stored(log, {{0, 1, "k", std::string(10'000, 'v')}}, {.compression = Compression::kZstd});
  const auto refused = to_arrow(log, {.max_bytes = 1000, .largest_batch = 1000}).value();
  EXPECT_TRUE(refused.parts.empty());
  EXPECT_EQ(refused.stopped_at, Offset(0));
  EXPECT_EQ(to_arrow(log, {.max_bytes = 1000, .largest_batch = refused.too_large})->parts.at(0).size(),
            refused.too_large);
}

TEST(ArrowBatches, OneCallDecompressesABoundedAmount) {
  Buffer log;
  for (int64_t offset = 0; offset < 3; ++offset) {
    append_stored(log, {{offset, 1, "k", std::string(kMaxBatchBytes / 2, 'v')}},
                  {.base_offset = Offset(offset), .compression = Compression::kZstd});
  }
  const auto converted = to_arrow(log, {.positions = {0}}).value();
  EXPECT_EQ(converted.parts.size(), 2u);
  EXPECT_EQ(converted.stopped_at, Offset(2));
}

TEST(ArrowBatches, StopsBeforeACorruptBatch) {
  Buffer log;
  append_stored(log, {{0}});
  append_stored(log, {{1}}, {.base_offset = Offset(1)});
  log.back() = 2;  // a header count of 1
  EXPECT_EQ(to_arrow(log, {})->stopped_at, Offset(1));
  EXPECT_EQ(to_arrow(log, {.from = Offset(1)}).code(), ErrorCode::kCorruptRecord);
}

}  // namespace
}  // namespace strom::kafka
