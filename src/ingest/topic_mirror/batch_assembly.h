// Builds the batches of a mirrored partition from its source's records. Pure; any thread.
#pragma once

#include <span>
#include <vector>

#include "kafka/record_batch.h"

namespace strom::ingest::topic_mirror {

struct AssemblyOptions {
  model::Offset from{0};  // where the target's log ends
  kafka::Compression compression = kafka::Compression::kNone;
  bool log_append_time = false;    // of all the records
  size_t batch_bytes = 512 << 10;  // Before compression. A larger record gets a batch of its own.
};

// The offsets of `records` ascend from `from` on. A batch begins where the previous one ends, and so covers
// the gap before its first record, unless that gap is too large for a batch.
std::vector<Buffer> assemble_batches(std::span<const kafka::Record> records, AssemblyOptions options);

}  // namespace strom::ingest::topic_mirror
