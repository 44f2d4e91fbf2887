// The log of an ordinary table as Kafka batches, at the table's own offsets.
//   log table            +A: no key, the row as a JSON object
//   primary-key table    +I, +U: the key columns and the row as JSON objects;  -D: a tombstone;  -U: a gap
// Values are those of text/json_value.h. Pure; any thread. Described in docs/reference/kafka.md.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/table_info.h"

namespace strom::kafka {

struct TableRecords {
  Buffer batches;      // uncompressed, with the commit time as their log append time
  model::Offset next;  // where the next read continues
};

// Converts whole log batches from the offset `from` on, which the first one contains. Each gives one Kafka
// batch, which may have no records. The result ends before the row that would exceed `max_bytes`, but covers
// at least one offset. A batch that fails ends the result, and is an error if it is the first:
// kCorruptRecord, or kStorage (retriable) if its schema is newer than that of `table`.
Result<TableRecords> table_records(const model::TableInfo& table, ByteView batches, model::Offset from,
                                   size_t max_bytes);

}  // namespace strom::kafka
