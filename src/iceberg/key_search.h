// Finds the live rows that changed keys replace or delete: through the key index, or else by a scan of the
// key columns. One thread at a time.
#pragma once

#include "iceberg/bucket_deletes.h"
#include "iceberg/pruning.h"

namespace strom::iceberg {

// The keys of one batch of changes. They are distinct.
struct ChangedKeys {
  columnar::Batch keys;     // in file_schema(Layout::key)
  int64_t rows_before = 0;  // that the transaction had written to the bucket. The changes precede later rows.
  std::vector<bool> has_row;  // by row of `keys`: its first change says that the key existed
};

// Returns null without an index. The reader outlives the result.
std::shared_ptr<columnar::KeyedFiles> keyed_files(const lake::RowScope& scope, const Layout& layout,
                                                  const BucketFiles& bucket, const FileReader& reader);

struct KeySearch {
  const Layout& layout;
  const FileReader& reader;
  BucketDeletes& deletes;
  const BucketFiles& files;
  // Of the files that the transaction has written, by path: the number of its rows that precede them.
  const std::map<std::string, int64_t>& first_rows;
  std::span<const ChangedKeys> changes;

  // `index` may be null. With `is_whole_bucket`, a key that existed must have a row in these files.
  Result<Positions> run(const lake::RowScope& scope, lake::KeyIndex* index, bool is_whole_bucket) const;

 private:
  Result<Pruner> bounds() const;
  Result<std::optional<Positions>> by_index(const columnar::KeyedFiles& keyed, lake::KeyIndex& index,
                                            std::span<const FilePtr> candidates, bool is_whole_bucket) const;
  Result<Positions> by_scan(std::span<const FilePtr> candidates) const;
};

}  // namespace strom::iceberg
