// BucketRows: the rows of one bucket of a primary-key table in its registered lake snapshot, encoded as the
// KV store holds them. It reads one batch of one split at a time. Blocks.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "columnar/lake_table.h"
#include "format/key/key_encoder.h"

namespace strom::tier {

struct RegisteredBucket {
  std::optional<std::string> partition;  // its name
  int32_t bucket = 0;
  int32_t bucket_count = 0;  // of its partition
  int64_t snapshot = 0;
  std::string offsets_file;  // the name that identifies the snapshot; empty: only its ID does
};

struct EncodedLakeRow {
  Buffer key;
  Buffer value;            // a format::KvValue in the schema of the table
  int64_t timestamp = -1;  // of its changelog record; negative if the lake does not know it
};

// Returns those rows of an unpartitioned log table's bucket that `wanted` names by offset and commit
// timestamp. Each has only a key, which is its decimal offset.
Result<std::vector<EncodedLakeRow>> find_bucket_records(columnar::LakeTable& lake,
                                                        const RegisteredBucket& bucket,
                                                        const std::map<int64_t, int64_t>& wanted);

class BucketRows {
 public:
  // `lake` and `table` outlive it. kLakeSnapshotNotExist if the lake lacks the snapshot, kInvalidTable if its
  // columns or bucket count are not those of the table.
  static Result<BucketRows> open(columnar::LakeTable& lake, const model::TableInfo& table,
                                 const RegisteredBucket& bucket);

  // Rows of about a megabyte, each key once; none after the last.
  Result<std::vector<EncodedLakeRow>> next_page();

 private:
  BucketRows(const model::TableInfo& table, format::KeyEncoder keys, std::vector<columnar::Split> splits);
  // False after the last row.
  Result<bool> fill();
  Status encode(const columnar::Batch& batch, std::vector<EncodedLakeRow>& page) const;

  const model::TableInfo& table_;
  format::KeyEncoder keys_;
  std::vector<columnar::Split> splits_;  // that are not opened yet
  columnar::SchemaPtr schema_;           // the table's columns, then the timestamp
  columnar::BatchStream stream_;
  columnar::Batch batch_;
  int64_t position_ = 0;  // in `batch_`
};

}  // namespace strom::tier
