// How writers behave, and what they tell about themselves: the same for AppendWriter and UpsertWriter.
// Values. Upstream counterpart: the options client.writer.*.
#pragma once

#include <functional>
#include <optional>

#include "async/event_loop.h"
#include "base/result.h"
#include "client/repeatable_write.h"
#include "model/table_bucket.h"

namespace strom::client {

// A batch that the servers have.
struct WrittenBatch {
  model::TableBucket bucket;
  // In a log table that of its first row; in a primary-key table the one behind its changes.
  model::Offset offset;
  int32_t rows = 0;
  size_t bytes = 0;          // as sent
  async::Instant first_row;  // when its first row came to the writer
  async::Instant sent;       // the last time
  async::Instant acknowledged;
};

struct WriterOptions {
  int32_t acks = -1;       // -1: stored by all in-sync replicas; 1 or 0: by the leader
  bool idempotent = true;  // the servers drop batches that arrive twice
  // A batch is sent when its values have this size (before compression), or its first row has waited so long.
  size_t batch_bytes = 2 << 20;
  async::Duration linger = std::chrono::milliseconds(100);
  size_t max_in_flight = 5;         // batches per bucket; more than 5 is refused when idempotent
  size_t request_bytes = 10 << 20;  // of one request with batches of several buckets
  // Of rows that were taken and not acknowledged. Who writes more waits.
  size_t memory_bytes = 64 << 20;
  async::Duration delivery_timeout = std::chrono::minutes(2);  // for this long a batch is sent again
  bool create_partitions = true;                               // those that rows need and that don't exist
  // How long a bucket gets nothing at most, after a server that can hardly store more has said so.
  async::Duration longest_hold = std::chrono::seconds(3);
  std::function<void(const WrittenBatch&)> on_batch;  // on the loop; must not wait
  // The writer is closed within an hour, so the servers need not remember it for longer.
  bool short_lived = false;
  // If this is set, batches depend only on the writer's calls, never on timing, and the servers drop those
  // that a writer of the same identity has stored. A batch that differs fails with kOutOfOrderSequence.
  // `linger`, `max_in_flight` and `delivery_timeout` are unused. One task may write, but no encoded batches.
  std::optional<RepeatableWrite> repeatable = std::nullopt;
  // If this is set, it returns how long the next wait for memory or a partition may last, even beyond the
  // call's deadline. A call with rows for many new partitions then fails only if it makes no progress.
  std::function<async::Duration()> step_timeout = nullptr;

  // kInvalidConfig: they contradict each other.
  Status validate() const;
};

struct WriterTotals {
  uint64_t rows_taken = 0;
  uint64_t rows_written = 0;
  uint64_t batches_written = 0;
  uint64_t bytes_written = 0;  // as sent
  uint64_t resends = 0;        // batches that were sent once more
  uint64_t refusals = 0;       // answers of servers that could not store more
};

}  // namespace strom::client
