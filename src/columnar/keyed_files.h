// KeyedFiles: the data files of one bucket of a primary-key table, as its key index (lake/key_index.h) needs
// them. Immutable; any thread, while the table lives.
#pragma once

#include "columnar/batch.h"
#include "columnar/parquet_writer.h"
#include "lake/key_index.h"

namespace strom::columnar {

struct KeyedFiles {
  lake::RowScope scope;
  std::string bucket;  // It identifies the bucket in its table.
  // The primary key without the partition keys, in the types of the lake, so that all processes hash alike.
  SchemaPtr key;
  std::vector<lake::IndexedFile> files = {};  // all that are live
  // Returns the key columns of all rows of a file, whether or not they are deleted.
  std::function<Result<BatchStream>(const lake::IndexedFile&)> read_keys = nullptr;

  // Returns null if there is no index.
  std::unique_ptr<lake::KeyIndex> open_index() const;
  // Appends an entry for each row, with its position in the batch. The batch has at least the key columns.
  Status hash_keys(const Hash128& secret, const Batch& batch, std::vector<lake::KeyEntry>& entries) const;
  // Visits at least the rows of `wanted` that have these keys, and indexes files as needed. Returns false if
  // the caller must scan instead, and discard the visits.
  Result<bool> find(lake::KeyIndex& index, std::span<const lake::IndexedFile> wanted,
                    std::vector<lake::KeyEntry> keys, const lake::KeyIndex::Visit& visit,
                    const lake::KeepGoing& keep_going = {}) const;
};

// Returns what adds the files of a ParquetWriter to the index, or null without an index.
std::shared_ptr<ParquetObserver> index_while_writing(std::shared_ptr<lake::KeyIndex> index, SchemaPtr key);

}  // namespace strom::columnar
