#include "kafka/gap_batches.h"

#include <map>

#include <gtest/gtest.h>

#include "base/endian.h"
#include "kafka/batches_testing.h"

namespace strom::kafka {
namespace {

using model::Offset;

int32_t leader_epoch_of(ByteView batch) { return load_be<int32_t>(batch.data() + 12); }

TEST(GapBatches, TheGapEndsAtTheBatchOfTheNextRecord) {
  for (uint64_t seed = 0; seed < 20; ++seed) {
    std::mt19937_64 random(seed);
    Buffer log;
    std::map<int64_t, BatchGap> by_record;  // where the batch of each record starts
    std::map<int64_t, size_t> starts;
    Offset end(0);
    for (int i = 0; i < 6; ++i) {
      const TestRecords records = random_records(random, end.value, random() % 4, 10, 40);
      const int64_t last =
          (records.empty() ? end.value : records.back().offset) + static_cast<int64_t>(random() % 4);
      starts[end.value] = log.size();
      for (const TestRecord& record : records) by_record[record.offset] = {log.size(), end};
      const Buffer batch = make_batch(records, {.base_offset = end,
                                                .compression = kAllCompressions[random() % 5],
                                                .last_offset_delta = static_cast<int32_t>(last - end.value)});
      append(log, to_stored(RecordBatch::parse(batch).value(), {}));
      end = Offset(last + 1);
    }
    for (int64_t from = 0; from < end.value; ++from) {
      const size_t start = std::prev(starts.upper_bound(from))->second;
      const ByteView read = ByteView(log).subspan(start);
      const auto next = by_record.lower_bound(from);
      const BatchGap expected = next == by_record.end() ? BatchGap{log.size(), end} : next->second;
      const BatchGap gap = leading_gap(read, Offset(from)).value();
      ASSERT_EQ(start + gap.bytes, expected.bytes) << "seed " << seed << ", offset " << from;
      ASSERT_EQ(gap.next, std::max(expected.next, Offset(from))) << "seed " << seed << ", offset " << from;
      ASSERT_TRUE(gap.bytes == 0 || starts_sparse(read)) << "seed " << seed << ", offset " << from;
    }
  }
}

TEST(GapBatches, EmptyBatchesAreDroppedAndTheOthersGetTheirEpochs) {
  const TestRecords records{{1, 5, "a", "x"}, {4, 5, "b", "y"}};
  const Buffer first = make_batch({records[0]}, {.base_offset = Offset(1)});
  Buffer batches = make_batch({});
  append(batches, first);
  append(batches, make_batch({}, {.base_offset = Offset(2), .last_offset_delta = 1}));
  append(batches, make_batch({records[1]}, {.base_offset = Offset(4)}));
  const Buffer kept = batches_with_records(batches, {model::LeaderEpoch(3), Offset(4)});
  ASSERT_EQ(kept.size(), 2 * first.size());
  EXPECT_EQ(records_of(kept).value(), records);
  EXPECT_EQ(leader_epoch_of(kept), 2);
  EXPECT_EQ(leader_epoch_of(ByteView(kept).subspan(first.size())), 3);
}

TEST(GapBatches, BothKindsReachTheEndWithoutARecordForTheConsumer) {
  const Buffer empty = gap_batch(Offset(90), {model::LeaderEpoch(3), Offset(4)});
  EXPECT_EQ(empty.size(), kBatchHeaderBytes);
  EXPECT_EQ(RecordBatch::parse(empty)->header.base_offset, Offset(89));
  EXPECT_TRUE(records_of(empty).value().empty());

  const Buffer filled = filled_gap_batch(Offset(7), Offset(90));
  EXPECT_EQ(RecordBatch::parse(filled)->header.last_offset(), Offset(89));
  const TestRecords records = records_of(filled).value();
  ASSERT_EQ(records.size(), 1U);
  EXPECT_EQ(records[0].offset, 6);
}

}  // namespace
}  // namespace strom::kafka
