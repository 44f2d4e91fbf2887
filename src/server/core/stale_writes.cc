#include "server/core/stale_writes.h"

namespace strom::server {
namespace {

constexpr size_t kMaxRefusedWriters = 10'000;

}  // namespace

// A Java client resends a batch to the new partition with its old sequence, but numbers new batches from 0.
// If the resent one has sequence 0, the next is acknowledged as a duplicate and lost. The batches in flight
// after a refused sequence 0 count too, because the client renumbers them.
bool StaleWrites::could_lose_rows(const Write& write) {
  if (write.writer == model::kNoWriter) return false;
  if (write.sequence.value != 0) return refused_.contains({write.writer, write.bucket});
  // An entry matters only for the batches that are already in flight.
  if (refused_.size() >= kMaxRefusedWriters) refused_.clear();
  refused_.emplace(write.writer, write.bucket);
  return true;
}

Error StaleWrites::error_for(const Write& write, Error error, const MetadataCache& metadata) {
  const model::TableBucket& bucket = write.bucket;
  if (!bucket.partition) return error;
  const bool dropped = error.code == ErrorCode::kPartitionNotExists ||
                       (error.code == ErrorCode::kUnknownTableOrBucket &&
                        metadata.is_superseded(bucket.table, *bucket.partition));
  if (!dropped) return error;
  // A partition that has come back would take a resent batch of any sequence for a duplicate.
  if (could_lose_rows(write) ||
      (write.writer != model::kNoWriter && metadata.was_displaced(bucket.table, *bucket.partition))) {
    return make_error(ErrorCode::kPartitionNotExists,
                      "the partition of bucket {} was dropped; if it was recreated, open a new connection",
                      bucket);
  }
  // The Rust client keeps a partition's first ID whatever the server returns.
  if (write.client == ClientKind::kRust || !metadata.was_recreated(bucket.table, *bucket.partition))
    return error;
  return make_error(ErrorCode::kUnknownTableOrBucket,
                    "the partition of bucket {} was dropped and recreated; refresh the metadata", bucket);
}

}  // namespace strom::server
