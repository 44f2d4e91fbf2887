// Batches from a producer to the log and back to a consumer, in every codec.
#include "kafka/record_batch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/crc32c.h"
#include "base/endian.h"
#include "kafka/batches_testing.h"
#include "kafka/produced_batch.h"
#include "kafka/sparse_batch.h"
#include "model/topic.h"

namespace strom::kafka {
namespace {

using model::Offset;
using model::Timestamp;

constexpr Timestamp kProduceTime{1'000'000};

// Precedes the batch with `headroom` bytes of the same buffer.
Result<ProducedBatch> accept_bytes(ByteView batch, ProduceRules rules = {.now = kProduceTime},
                                   size_t headroom = 0) {
  Buffer request(headroom);
  append(request, batch);
  RawBuffer scratch;
  return accept_batch(Slice::own(std::move(request)).sub(headroom, batch.size()), headroom, rules, scratch);
}

Code refusal_of(ByteView batch, ProduceRules rules = {.now = kProduceTime}) {
  return code_of(accept_bytes(batch, rules).code());
}

// Sets the length and the CRC after an edit.
Buffer resealed(Buffer batch) {
  store_be(batch.data() + 8, static_cast<int32_t>(batch.size() - 12));
  store_be(batch.data() + 17, crc32c(ByteView(batch).subspan(21)));
  return batch;
}

TEST(RecordBatch, HasTheDocumentedLayout) {
  const Buffer batch =
      make_batch({{5, 1000, "k", std::nullopt, {{"h", "v"}}}, {6, 999, std::nullopt, ""}},
                 {.base_offset = Offset(5), .producer_id = 2, .producer_epoch = 3, .base_sequence = 4});
  std::string expected =
      "0000000000000005 00000044 ffffffff 02 00000000 0000 00000001 00000000000003e8 00000000000003e8 "
      "0000000000000002 0003 00000004 00000002  16 00 00 00 026b 01 02 0268 0276  0c 00 01 02 01 00 00";
  std::erase(expected, ' ');
  EXPECT_EQ(to_hex(batch), to_hex(resealed(from_hex(expected))));
}

TEST(RecordBatch, ConsumersGetTheProducersBytes) {
  std::mt19937_64 random(1);
  Buffer log;
  Buffer expected;
  TestRecords all;
  for (size_t i = 0; i < 60; ++i) {
    TestRecords records = random_records(random, 0, 1 + random() % 30, i % 4 == 0 ? 9000 : 40);
    Buffer sent = make_batch(records, {.compression = kAllCompressions[i % 5]});
    const ProducedBatch produced = accept_bytes(sent, {.now = kProduceTime}, random() % 64).value();
    const Offset base(std::ssize(all));
    format::stamp(produced.stored.writable(), base, kProduceTime);
    ASSERT_TRUE(format::LogBatchView::parse(produced.stored.view())->crc_ok());
    append(log, produced.stored.view());
    store_be(sent.data(), base.value);
    append(expected, sent);
    for (TestRecord& record : records) all.push_back((record.offset += base.value, record));
  }
  Buffer fetched;
  const std::vector<Slice> parts = to_fetched(Slice::copy(log)).value();
  for (const Slice& part : parts) append(fetched, part.view());
  EXPECT_TRUE(fetched == expected);
  EXPECT_TRUE(records_of(fetched).value() == all);

  for (int i = 0; i < 30; ++i) {
    const TimedOffset least{Offset(static_cast<int64_t>(random() % all.size())),
                            Timestamp(static_cast<int64_t>(98'000 + random() % 2100))};
    const auto match = std::ranges::find_if(all, [&](const TestRecord& record) {
      return record.offset >= least.offset.value && record.timestamp >= least.timestamp.value;
    });
    const std::optional<TimedOffset> found = find_record(log, least).value();
    EXPECT_EQ(found ? found->offset.value : -1, match != all.end() ? match->offset : -1);
  }
}

TEST(RecordBatch, StoresTheSequenceOfTheLastRecord) {
  const BatchHeader header{
      .producer_id = model::Producer::kMaxId, .producer_epoch = INT16_MAX, .base_sequence = INT32_MAX};
  const ProducedBatch produced = accept_bytes(make_batch({{0}, {1}, {2}}, header)).value();
  const auto stored = format::LogBatchView::parse(produced.stored.view()).value();
  EXPECT_EQ(stored.writer().value, INT64_MAX);
  EXPECT_EQ(stored.sequence().value, 1);
  EXPECT_EQ(accept_bytes(make_batch({{0}}, {.producer_epoch = 0, .base_sequence = 0}))->writer,
            model::kNoWriter);
}

TEST(RecordBatch, RepairsAMissingMaximumTimestamp) {
  Buffer batch = make_batch({{0, 7}, {1, 9}, {2, 8}});
  const Buffer correct = batch;
  store_be(batch.data() + 35, int64_t{-1});
  const ProducedBatch produced = accept_bytes(resealed(batch), {.now = kProduceTime}, 40).value();
  EXPECT_EQ(produced.max_timestamp, Timestamp(9));
  EXPECT_TRUE(format::LogBatchView::parse(produced.stored.view())->crc_ok());
  EXPECT_EQ(to_hex(to_fetched(produced.stored)->front().view()), to_hex(correct));
}

TEST(RecordBatch, RefusesWhatKafkaRefuses) {
  using enum Code;
  const Buffer valid = make_batch({{0, 1, "k"}, {1, 1}});
  const auto with_byte = [&](size_t at, uint8_t value) {
    Buffer edited = valid;
    edited[at] = value;
    return resealed(std::move(edited));
  };
  Buffer twice = valid;
  append(twice, valid);
  EXPECT_EQ(refusal_of(valid), kNone);
  EXPECT_EQ(refusal_of({}), kInvalidRecord);
  EXPECT_EQ(refusal_of(twice), kInvalidRecord);
  EXPECT_EQ(refusal_of(resealed(twice)), kInvalidRecord);
  EXPECT_EQ(refusal_of(with_byte(16, 1)), kInvalidRecord);  // magic
  EXPECT_EQ(refusal_of(with_byte(22, 5)), kInvalidRecord);  // compression type
  EXPECT_EQ(refusal_of(with_byte(22, BatchHeader::kControl)), kInvalidRecord);
  EXPECT_EQ(refusal_of(with_byte(22, BatchHeader::kTransactional)), kInvalidRecord);
  EXPECT_EQ(refusal_of(with_byte(22, BatchHeader::kLogAppendTime)), kInvalidTimestamp);
  EXPECT_EQ(refusal_of(make_batch({})), kInvalidRecord);
  EXPECT_EQ(refusal_of(make_batch({{0}, {2}})), kInvalidRecord);
  EXPECT_EQ(refusal_of(make_batch({{0}}, {.producer_id = 1, .producer_epoch = 0})), kInvalidRecord);
  EXPECT_EQ(refusal_of(make_batch({{0, kProduceTime.value + kMaxFutureMs}})), kNone);
  EXPECT_EQ(refusal_of(make_batch({{0, kProduceTime.value + kMaxFutureMs + 1}})), kInvalidTimestamp);
  EXPECT_EQ(refusal_of(valid, {.needs_keys = true, .now = kProduceTime}), kInvalidRecord);
  EXPECT_EQ(refusal_of(valid, {.max_batch_bytes = valid.size() - 1}), kMessageTooLarge);
  for (size_t size = 1; size < valid.size(); ++size)
    EXPECT_EQ(refusal_of(ByteView(valid).first(size)), kCorruptMessage);
  Buffer flipped = valid;
  flipped.back() ^= 1;
  EXPECT_EQ(refusal_of(flipped), kCorruptMessage);
}

TEST(RecordBatch, TimestampLimitsApplyToEveryRecordThatHasOne) {
  const ProduceRules rules{.now = kProduceTime, .max_before_ms = 10, .max_after_ms = 20};
  const auto refusal = [&](int64_t timestamp, const ProduceRules& given) {
    const std::string value(40, 'v');
    const int64_t now = kProduceTime.value;
    return refusal_of(make_batch({{0, now, "k", value}, {1, timestamp, "k", value}, {2, now, "k", value}}),
                      given);
  };
  for (const int64_t timestamp : {kProduceTime.value - 10, kProduceTime.value + 20, int64_t{-1}})
    EXPECT_EQ(refusal(timestamp, rules), Code::kNone) << timestamp;
  for (const int64_t timestamp : {kProduceTime.value - 11, kProduceTime.value + 21})
    EXPECT_EQ(refusal(timestamp, rules), Code::kInvalidTimestamp) << timestamp;
  EXPECT_EQ(refusal(INT64_MAX, {.now = kProduceTime, .max_after_ms = INT64_MAX}), Code::kNone);
}

TEST(RecordBatch, LogAppendTimeReplacesEveryTimestamp) {
  const ProduceRules rules{.now = kProduceTime, .log_append_time = true, .max_before_ms = 0};
  const ProducedBatch produced = accept_bytes(make_batch({{0, 5}, {1, INT64_MAX / 2}}), rules).value();
  const TestRecords stamped{{0, kProduceTime.value}, {1, kProduceTime.value}};
  EXPECT_EQ(records_of(to_fetched(produced.stored)->front().view()).value(), stamped);
  EXPECT_EQ(find_record(produced.stored.view(), {Offset(0), Timestamp(6)}).value()->offset, Offset(0));
}

// Whatever passes validation with a correct CRC can be read by a consumer.
TEST(RecordBatch, AcceptedMutationsAreReadable) {
  std::mt19937_64 random(2);
  int accepted = 0;
  for (size_t i = 0; i < 2000; ++i) {
    Buffer batch = make_batch(random_records(random, 0, 3, 10), {.compression = kAllCompressions[i % 5]});
    batch[21 + random() % (batch.size() - 21)] = static_cast<uint8_t>(random());
    const auto produced = accept_bytes(resealed(std::move(batch)));
    if (!produced.ok()) continue;
    ++accepted;
    ASSERT_EQ(records_of(to_fetched(produced->stored)->front().view()).value().size(), 3u) << i;
  }
  EXPECT_GT(accepted, 100);
  EXPECT_LT(accepted, 1500);
}

// Returns the verdict on a batch, the highest timestamp before it, and the first record without a needed key.
std::tuple<std::string, int64_t, int64_t> walk_records(const RecordBatch& batch, bool needs_key, bool skips) {
  RawBuffer scratch;
  RecordReader reader = RecordReader::open(batch, scratch).value();
  int64_t latest = INT64_MIN;
  for (Record record;;) {
    if (skips) latest = std::max(latest, reader.skip_plain(needs_key));
    if (!reader.next(record)) break;
    if (needs_key && !record.key) return {"no key", latest, record.offset.value};
    latest = std::max(latest, record.timestamp);
  }
  return {reader.status().ok() ? "valid" : reader.status().error().message, latest, -1};
}

TEST(RecordBatch, SkippingPlainRecordsGivesTheVerdictOfReadingThem) {
  std::mt19937_64 random(7);
  size_t valid = 0;
  for (size_t round = 0; round < 600; ++round) {
    TestRecords records = random_records(random, 0, 2 + random() % 12, round % 50 == 0 ? 20'000 : 20, 20);
    const int64_t base = std::array<int64_t, 4>{0, 1'000'000, INT64_MAX - (1 << 23), -5}[round % 4];
    for (TestRecord& record : records) {
      if (random() % 8 != 0) record.headers.clear();
      if (random() % 8 != 0) record.key = std::string(random() % 70, 'k');
      record.timestamp = base + static_cast<int64_t>(random() % (uint64_t{1} << (random() % 23)));
    }
    const Buffer intact = make_batch(records);
    for (size_t edits = 0; edits < 60; ++edits) {
      Buffer bytes = intact;
      for (size_t i = 0; i < std::min<size_t>(edits, 1 + edits % 3); ++i) {
        const size_t at =
            kBatchHeaderBytes + random() % std::min<size_t>(bytes.size() - kBatchHeaderBytes, 300);
        bytes[at] = static_cast<uint8_t>(random() % 2 == 0 ? random() : bytes[at] + random() % 5 - 2);
      }
      const RecordBatch batch = RecordBatch::parse(bytes).value();
      const auto expected = walk_records(batch, edits % 2 == 1, false);
      ASSERT_EQ(walk_records(batch, edits % 2 == 1, true), expected) << to_hex(bytes);
      if (std::get<0>(expected) == "valid") ++valid;
    }
  }
  EXPECT_GT(valid, 600U);
}

TEST(RecordBatch, SkipsAllPlainRecordsButTheLast) {
  TestRecords records;
  for (int64_t i = 0; i < 10'000; ++i) records.push_back({i, 5000 - i, std::nullopt, std::string(100, 'v')});
  const Buffer bytes = make_batch(records);
  RawBuffer scratch;
  RecordReader reader = RecordReader::open(RecordBatch::parse(bytes).value(), scratch).value();
  EXPECT_EQ(reader.skip_plain(true), INT64_MIN);
  EXPECT_EQ(reader.skip_plain(false), 5000);
  Record record;
  ASSERT_TRUE(reader.next(record));
  EXPECT_EQ(record.offset, Offset(9999));
}

TEST(RecordBatch, CuttingABatchKeepsTimestampsThatAreFarApart) {
  const TestRecords records{{0, -1, "a"}, {1, 5, "b"}, {2, INT64_MIN + 1, "c"}};
  const Slice stored = accept_bytes(make_batch(records)).value().stored;
  const auto batch = format::LogBatchView::parse(stored.view()).value();
  Buffer rest = retain_records(batch, {Offset(1), Offset(3)}, [](const Record&) { return true; }).value();
  seal_sparse_batch(rest, Offset(3), model::kNoWriter);
  const std::vector<Slice> fetched = to_fetched(Slice::own(std::move(rest))).value();
  EXPECT_TRUE(records_of(fetched.front().view()).value() == TestRecords(records.begin() + 1, records.end()));
}

TEST(KafkaCompression, StopsAtTheLimit) {
  const Buffer zeros(3 << 20);
  for (const Compression codec : std::span(kAllCompressions).subspan(1)) {
    SCOPED_TRACE(static_cast<int>(codec));
    Buffer compressed;
    compress(codec, zeros, compressed);
    RawBuffer storage;
    EXPECT_EQ(decompress(codec, compressed, zeros.size(), storage)->size(), zeros.size());
    for (const size_t limit : {size_t{0}, size_t{1000}, zeros.size() - 1}) {
      EXPECT_EQ(decompress(codec, compressed, limit, storage).code(), embed(Code::kMessageTooLarge));
      EXPECT_LE(storage.size(), limit + 1);
    }
    EXPECT_EQ(
        decompress(codec, ByteView(compressed).first(compressed.size() - 1), zeros.size(), storage).code(),
        embed(Code::kInvalidRecord));
    compressed.push_back(0);
    EXPECT_EQ(decompress(codec, compressed, zeros.size(), storage).code(), embed(Code::kInvalidRecord));
  }
}

TEST(KafkaCompression, ReadsSnappyWithoutFraming) {
  RawBuffer storage;
  EXPECT_EQ(as_text(decompress(Compression::kSnappy, from_hex("0308616263"), 3, storage).value()), "abc");
}

}  // namespace
}  // namespace strom::kafka
