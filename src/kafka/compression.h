// The compression codecs of Kafka's record batches. Decompression never produces more than its caller allows.
// Any thread. Format: docs/formats/kafka.md.
#pragma once

#include "base/raw_buffer.h"
#include "kafka/error.h"

namespace strom::kafka {

// The numbers are those of a batch's attributes.
enum class Compression : uint8_t { kNone, kGzip, kSnappy, kLz4, kZstd };

// Returns `input` if it is not compressed, and otherwise a view of `storage`, which is overwritten. Snappy
// may be one raw block or have snappy-java's framing. MESSAGE_TOO_LARGE if decompression would produce more
// than `max_bytes`; INVALID_RECORD if `input` is corrupt, truncated or followed by other bytes.
Result<ByteView> decompress(Compression compression, ByteView input, size_t max_bytes, RawBuffer& storage);

// Appends `input` to `to`, in a form that all Kafka clients read.
void compress(Compression compression, ByteView input, Buffer& to);

}  // namespace strom::kafka
