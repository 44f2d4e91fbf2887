// Turns log batches and KV pages into change batches (columnar/batch.h). Pure; any thread.
#pragma once

#include <vector>

#include "client/kv_scanner.h"
#include "client/log_rows.h"
#include "columnar/batch.h"

namespace strom::tier {

// `schema` is the change schema of `columns`, for which the rows were scanned, without a filter.
// kCorruptRecord for a malformed batch or a value that Arrow cannot hold.
Result<columnar::Batch> decode_log_rows(const client::LogRows& rows,
                                        const std::vector<model::Column>& columns,
                                        const columnar::SchemaPtr& schema);
Result<columnar::Batch> decode_kv_rows(const client::KvRows& rows, const std::vector<model::Column>& columns,
                                       const columnar::SchemaPtr& schema);

}  // namespace strom::tier
