// How a topic's log stores a Kafka batch: a Fluss header with schema ID 0 replaces the batch's prefix, which
// Kafka's CRC does not cover.
//   sent      prefix:16       | body
//   stored    Fluss header:48 | body
// Pure; any thread. Format: docs/formats/kafka.md.
#pragma once

#include <vector>

#include "format/log_batch.h"
#include "kafka/record_batch.h"
#include "model/leader_epochs.h"
#include "model/transaction_marker.h"

namespace strom::kafka {

// A stored batch is this much larger than the Kafka batch.
inline constexpr size_t kStoredOverhead = format::kMinLogBatchHeaderSize - kBatchPrefixBytes;

struct StoredFields {
  model::Timestamp commit_timestamp{0};
  model::WriterId writer = model::kNoWriter;
  model::BatchSequence sequence = model::kNoSequence;
  bool aborts = false;  // of a marker
};

// Returns the stored form of a batch with a valid CRC and a last offset delta below 2^31 - 1. The Fluss
// header counts one record per offset, even if compaction has removed some. Its transaction role follows the
// flags of the Kafka batch.
Buffer to_stored(const RecordBatch& batch, const StoredFields& fields);
// Writes only the Fluss header, to the 48 bytes at `to`.
void write_stored_header(uint8_t* to, const RecordBatch& batch, const StoredFields& fields);

// Returns a stored control batch. A negative number stores none, which leaves the producer's last one in
// force.
Buffer stored_marker(const model::TransactionMarker& marker, model::Timestamp now);

// Returns the Kafka batch in a stored one. kCorruptRecord if it is none, or the two headers disagree.
Result<RecordBatch> parse_stored(const format::LogBatchView& stored);

// Returns whole stored batches as consumers get them. Large batches share the memory of `stored`. A batch
// without records is left out unless it is the first (gap_batches.h). kCorruptRecord.
Result<std::vector<Slice>> to_fetched(const Slice& stored, const model::EpochStart& epochs = {});

struct TimedOffset {
  model::Offset offset;
  model::Timestamp timestamp;
};
// Returns the first record in whole stored batches whose offset and timestamp are at least those of `least`.
// kCorruptRecord.
Result<std::optional<TimedOffset>> find_record(ByteView stored, TimedOffset least);
// Returns the first of their records from `from` to before `to` that has the highest timestamp, unless that
// is negative. kCorruptRecord.
Result<std::optional<TimedOffset>> find_newest_record(ByteView stored, model::Offset from, model::Offset to);

}  // namespace strom::kafka
