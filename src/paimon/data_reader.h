// Reads data files as streams of batches. Any thread; the store outlives the streams.
#pragma once

#include "paimon/file_layout.h"
#include "paimon/file_order.h"

namespace strom::paimon {

// The files one after the other, with one open at a time.
Result<columnar::BatchStream> read_files(const TableDirectory& directory, const TableSchema& schema,
                                         const DataFiles& files, const columnar::SchemaPtr& columns);

enum class Tombstones : uint8_t { kKeep, kDrop };

// The newest record of each key, in key order. Holds one batch per run. `columns` is FileLayout::records or a
// subset with the sequence number, the kind and the keys.
Result<columnar::BatchStream> read_merged(const TableDirectory& directory, const TableSchema& schema,
                                          const Section& runs, const columnar::SchemaPtr& columns,
                                          Tombstones tombstones);

}  // namespace strom::paimon
