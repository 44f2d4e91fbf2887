// Which batches of a mirror a leader takes, and what the log remembers of them.
#include "replica/mirrored_log.h"

#include <random>

#include <gtest/gtest.h>

#include "kafka/batch_builder.h"
#include "kafka/stored_batch.h"
#include "log/writer_state.h"
#include "rpc/messages/mirror_batch.h"

namespace strom::replica {
namespace {

struct MirroredLogs : ::testing::Test {
  using Offset = model::Offset;

  static Buffer sent(int64_t end, kafka::BatchHeader header, const std::vector<int64_t>& offsets) {
    Buffer bytes = rpc::MirrorLead{Offset(end)}.encode();
    kafka::BatchBuilder builder(header);
    for (const int64_t offset : offsets) builder.add({.offset = Offset(offset), .timestamp = 7});
    append(bytes, std::move(builder).finish());
    return bytes;
  }
  ErrorCode offer(int64_t base, const Buffer& bytes) {
    const auto batch =
        accept_mirror_batch(Slice::copy(bytes), Offset(base), {writers.sources(), next, start});
    if (!batch.ok()) return batch.code();
    const auto stored = format::LogBatchView::parse(batch->stored.view()).value();
    EXPECT_TRUE(stored.crc_ok());
    EXPECT_TRUE(kafka::parse_stored(stored).value().check_crc().ok());
    EXPECT_TRUE(writers.sources().admit(stored.header(), batch->follows).ok());
    EXPECT_EQ(stored.base_offset(), next);
    writers.replay(stored.header());
    next = stored.next_offset();
    return ErrorCode::kNone;
  }

  log::WriterState writers;
  Offset next{10};
  Offset start{10};
};

TEST_F(MirroredLogs, RememberWhereTheMirrorAndItsHolesEnd) {
  ASSERT_EQ(offer(10, sent(12, {.base_offset = next}, {10, 11})), ErrorCode::kNone);
  EXPECT_EQ(MirroredRange::of(writers.sources()).holes_end, Offset(0));
  ASSERT_EQ(offer(12, sent(15, {.base_offset = next}, {14})), ErrorCode::kNone);
  const Offset far = next + rpc::MirrorLead::kMaxOffsets;
  ASSERT_EQ(offer(15, rpc::MirrorLead{far}.encode()), ErrorCode::kNone);
  ASSERT_EQ(offer(far.value, sent(far.value + 1, {.base_offset = far}, {far.value})), ErrorCode::kNone);
  EXPECT_EQ(MirroredRange::of(writers.sources()).holes_end, far);
  EXPECT_EQ(MirroredRange::of(writers.sources()).end, far + 1);
}

TEST_F(MirroredLogs, TakeABatchOnlyAtTheEndAndNotAfterAClients) {
  EXPECT_EQ(offer(9, sent(11, {.base_offset = Offset(9)}, {10})), ErrorCode::kOutOfOrderSequence);
  EXPECT_EQ(offer(11, sent(12, {.base_offset = Offset(11)}, {11})), ErrorCode::kOutOfOrderSequence);
  next = Offset(11);
  EXPECT_EQ(offer(11, sent(12, {.base_offset = next}, {11})), ErrorCode::kOutOfOrderSequence);
}

TEST_F(MirroredLogs, RefuseProducersTransactionsAndOtherOffsets) {
  for (const Buffer& bytes : {sent(11, {.base_offset = next, .producer_id = 1}, {10}),
                              sent(11, {.base_offset = next, .flags = kafka::BatchHeader::kControl}, {10}),
                              sent(12, {.base_offset = next}, {10}),
                              sent(11, {.base_offset = Offset(9)}, {10}), rpc::MirrorLead{next}.encode(),
                              rpc::MirrorLead{next + rpc::MirrorLead::kMaxOffsets + 1}.encode(), Buffer(5)})
    EXPECT_EQ(offer(10, bytes), ErrorCode::kCorruptRecord);
  EXPECT_EQ(offer(10, sent(11, {.base_offset = next, .flags = kafka::BatchHeader::kLogAppendTime}, {10})),
            ErrorCode::kNone);
}

TEST_F(MirroredLogs, StoreOnlyIntactBatchesWhateverIsSent) {
  std::mt19937_64 random(79);
  int refused = 0;
  for (int round = 0; round < 3000; ++round) {
    Buffer bytes = sent(next.value + 3, {.base_offset = next}, {next.value, next.value + 2});
    bytes[random() % bytes.size()] ^= static_cast<uint8_t>(1 + (random() % 255));
    if (random() % 4 == 0) bytes.resize(33 + (random() % bytes.size()));
    refused += offer(next.value, bytes) == ErrorCode::kCorruptRecord ? 1 : 0;
  }
  EXPECT_GT(refused, 2000);
}

}  // namespace
}  // namespace strom::replica
