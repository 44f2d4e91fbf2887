// Converts between TransactionRow and the bytes of the internal table. Pure; any thread.
// Format: docs/formats/transactions.md.
#pragma once

#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "kafka/transaction/transaction_values.h"

namespace strom::kafka {

// `id` is a valid transactional ID. The bucket is the one that a Fluss client would compute.
Buffer transaction_key(std::string_view id);
model::BucketId bucket_of_transaction(std::string_view id, int32_t bucket_count);

// Returns KV batches of about `batch_bytes` each. Without rows it returns one empty batch.
std::vector<Buffer> encode_transaction_rows(std::span<const TransactionRow> rows, size_t batch_bytes);

// Decodes a stored row, and checks the invariants that TransactionSet relies on. kCorruptRecord.
Result<TransactionRow> decode_transaction_row(ByteView bytes);
// Returns whether a stored row's transaction is finished, without decoding the row.
bool is_finished_transaction_row(ByteView bytes);

}  // namespace strom::kafka
