// What PRODUCE_LOG carries for a bucket of a mirrored topic, in place of a log batch:
//     lead:32 | Kafka batch, or nothing for offsets without records
// The batch begins at the position that it follows. The leader turns the lead and the batch's prefix into a
// log batch header, so the records are not copied. Values; any thread. Format:
// docs/formats/mirrored-topics.md. Fluss has no counterpart.
#pragma once

#include <optional>

#include "base/bytes.h"
#include "base/endian.h"
#include "model/ids.h"

namespace strom::rpc {

struct MirrorLead {
  static constexpr size_t kBytes = 32;
  static constexpr int64_t kMaxOffsets = INT32_MAX;  // of one batch

  model::Offset end;  // after the batch
  bool ages_by_arrival = false;

  Buffer encode() const {
    Buffer bytes(kBytes);
    store_le(bytes.data(), end.value);
    bytes[sizeof(int64_t)] = ages_by_arrival ? 1 : 0;
    return bytes;
  }
  // Returns nothing if `bytes` are too few, or have an unknown flag.
  static std::optional<MirrorLead> decode(ByteView bytes) {
    if (bytes.size() < kBytes || bytes[sizeof(int64_t)] > 1) return std::nullopt;
    return MirrorLead{model::Offset(load_le<int64_t>(bytes.data())), bytes[sizeof(int64_t)] == 1};
  }
};

}  // namespace strom::rpc
