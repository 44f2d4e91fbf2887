// Validates the batch that a producer sent for one partition, and makes its stored form. Pure; any thread.
// Format: docs/formats/kafka.md.
#pragma once

#include "kafka/stored_batch.h"

namespace strom::kafka {

// By default, a record's timestamp may be this far ahead of the server's clock, as in Kafka 4.
inline constexpr int64_t kMaxFutureMs = 60 * 60 * 1000;

struct ProduceRules {
  size_t max_batch_bytes = kMaxBatchBytes;         // as sent
  size_t max_decompressed_bytes = kMaxBatchBytes;  // of its records
  bool needs_keys = false;                         // the topic is compacted
  model::Timestamp now{0};
  // The records get `now` as their timestamp. Otherwise, theirs may be this far behind and ahead of it.
  bool log_append_time = false;
  int64_t max_before_ms = INT64_MAX;
  int64_t max_after_ms = kMaxFutureMs;
};

struct ProducedBatch {
  Slice stored;
  model::Timestamp max_timestamp;
  model::WriterId writer = model::kNoWriter;
  bool is_transactional = false;  // It then has a writer.
};

// Returns kNoWriter unless the header has a valid producer ID and epoch.
model::WriterId writer_of(const BatchHeader& header);

// On success, `records` and the `headroom` bytes of the same buffer before it may have been overwritten; with
// less than kStoredOverhead of them, the batch is copied. `scratch` keeps whatever was decompressed, also
// after an error. Errors: CORRUPT_MESSAGE, INVALID_RECORD, INVALID_TIMESTAMP, MESSAGE_TOO_LARGE.
Result<ProducedBatch> accept_batch(const Slice& records, size_t headroom, const ProduceRules& rules,
                                   RawBuffer& scratch);

struct InvalidRecord {
  int32_t index = 0;
  std::string reason;
};
// For a batch that accept_batch() has refused: returns its first `limit` records whose key or timestamp
// breaks the rules. Returns none if the batch has any other fault.
std::vector<InvalidRecord> find_invalid_records(ByteView records, const ProduceRules& rules, size_t limit,
                                                RawBuffer& scratch);

}  // namespace strom::kafka
