// Converts between GroupRow and the bytes of the internal table. Pure; any thread.
// Format: docs/formats/consumer-groups.md.
#pragma once

#include <span>

#include "base/result.h"
#include "kafka/group/group_values.h"

namespace strom::kafka {

// Returns the bucket that stores the group, as a Fluss client would compute it. `group` is a valid ID.
model::BucketId bucket_of_group(std::string_view group, int32_t bucket_count);

// Returns KV batches of about `batch_bytes` each. Without rows it returns one empty batch.
std::vector<Buffer> encode_group_rows(std::span<const GroupRow> rows, size_t batch_bytes);

// Decodes a stored row, and checks the invariants that Group relies on. A row of a kind that this release
// does not know has no value. kCorruptRecord.
Result<GroupRow> decode_group_row(ByteView row);

}  // namespace strom::kafka
