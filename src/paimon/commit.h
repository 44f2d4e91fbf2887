// Commits a snapshot by creating the file with the next snapshot ID (LAKE-1 to LAKE-4). One thread at a time.
#pragma once

#include "paimon/new_files.h"
#include "paimon/table_head.h"
#include "paimon/table_options.h"

namespace strom::paimon {

// What a transaction starts from.
struct TableVersion {
  std::shared_ptr<TableDirectory> directory;
  TableSchemaPtr schema;
  TableOptions options;
  TableHead head;
  std::shared_ptr<const LiveFiles> files;

  const DataFiles& files_of(const BucketKey& bucket) const;
};

struct Changes {
  bool compaction = false;
  ManifestEntries data;
  ManifestEntries changelog;
};

// See columnar::Transaction::commit(). Keeps `files` if the commit succeeded or may have.
Result<int64_t> commit_changes(const TableVersion& base, const Changes& changes,
                               const std::string& offsets_path, NewFiles& files);

}  // namespace strom::paimon
