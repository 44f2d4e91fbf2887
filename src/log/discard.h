// The rule by which recovery and replication discard stored rows, and the operations that apply it.
// Retention, compaction and requested deletions do not come here. Rationale:
// docs/decisions/0017-log-inventory.md. Fluss has no counterpart.
#pragma once

#include <string>

#include "log/log.h"
#include "log/log_directory.h"

namespace strom::log {

// What the caller has established about the rows.
enum class Proof : uint8_t {
  kNone,
  kUnacknowledged,  // No client was told of them. This counts only at or past the high watermark.
  kStoredElsewhere,
};

struct Evidence {
  std::string reason;  // It tells the operator why the rows go.
  Proof proof = Proof::kNone;
  Status reads = {};      // This is the outcome of the reads on which the caller's conclusion rests.
  model::Offset from{0};  // With kUnacknowledged, the rows before this offset stay, here or elsewhere.
  model::Offset high_watermark{0};
};

enum class Disposal : uint8_t { kDelete, kSetAside };

// Returns how the rows may go. If a read has failed without finding corruption, this returns that error, and
// the rows must stay in place. Any thread.
Result<Disposal> decide_discard(const Evidence& evidence);

// Whether the KV store beside the log goes too. It must then be closed.
enum class WithStore : uint8_t { kNo, kYes };

// These two run on the log's shard, and work like Log::truncate_to() and Log::truncate_fully_and_start_at().
async::Task<Status> discard_from(Log& log, model::Offset offset, Evidence evidence, WithStore store);
async::Task<Status> discard_and_start_at(Log& log, WriterSnapshot start, Evidence evidence, WithStore store);

// These two block. They discard a closed log with its KV store, and a closed KV store alone.
Status discard_log(LogDirectory& directory, const model::TableBucket& bucket, const Evidence& evidence);
Status discard_store(LogDirectory& directory, const std::string& log_path, const Evidence& evidence);

}  // namespace strom::log
