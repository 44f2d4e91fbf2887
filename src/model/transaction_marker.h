// What the log of a topic knows about Kafka transactions. Values only, any thread.
// Format: docs/formats/transaction-log.md.
#pragma once

#include <optional>

#include "model/topic.h"

namespace strom::model {

// Counts the transactions of one transactional ID. It is not negative, and only grows.
using TransactionNumber = StrongCounter<struct TransactionNumberTag, int64_t>;

// Ends the producer's open transaction in one bucket, and fences the producer's earlier epochs.
struct TransactionMarker {
  Producer producer;
  TransactionNumber number;
  bool commits = false;
  int32_t coordinator_epoch = 0;  // Only Kafka's tools read it.
};

// The transactional batches of this producer from `first_offset` up to `marker_offset` are aborted.
struct AbortedRange {
  int64_t producer_id = 0;
  Offset first_offset;
  Offset marker_offset;
  friend bool operator==(const AbortedRange&, const AbortedRange&) = default;
};

// A transaction that has batches in a bucket, and no marker yet.
struct OpenTransaction {
  Producer producer;
  Offset first_offset;
  Timestamp started;  // the commit timestamp of its first batch
  // The leader has refused a batch of a newer epoch because of it, so its marker is probably lost.
  bool is_overtaken = false;
  // The log did not know the batch before its first one. The producer had expired, or has lost batches.
  bool is_resumed = false;
};

// A Kafka producer that a bucket remembers.
struct ActiveProducer {
  Producer producer;
  BatchSequence last_sequence = kNoSequence;  // kNoSequence if it has no batch in this epoch
  Timestamp last_timestamp;                   // the commit timestamp of its last batch or marker
  bool has_marker = false;
  std::optional<Offset> open_from = std::nullopt;
};

}  // namespace strom::model
