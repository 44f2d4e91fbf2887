// RowRouter: which partition and which bucket a row belongs to, as all clients of Fluss compute it. Any
// thread. Format: docs/formats/bucketing.md, docs/formats/nodes.md (names of partitions). Upstream
// counterparts: client/table/getter/PartitionGetter, client/write/HashBucketAssigner.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "format/key/key_encoder.h"
#include "format/row/value.h"
#include "model/table_info.h"

namespace strom::client {

// Whether a row of the table can be in its RowRouter::other_bucket().
bool has_other_buckets(const model::TableInfo& table);

class RowRouter {
 public:
  // kInvalidTable when the table's keys can't be encoded.
  static Result<RowRouter> make(const model::TableInfo& table);

  // Otherwise the client chooses a bucket per batch.
  bool by_key() const { return key_.has_value(); }

  // kCorruptRecord when the row does not have a value for each column. Before the other calls.
  Status check_width(const format::RowValue& row) const;
  // The partition's name, empty for a table without partitions. kPartitionSpecInvalid when a value is null or
  // can't be part of a name.
  Result<std::string> partition(const format::RowValue& row) const;
  // Only when by_key(). kCorruptRecord when a key column holds what can't be a key.
  Result<model::BucketId> bucket(const format::RowValue& row, int32_t bucket_count) const;
  // The bucket that Fluss's Python and Rust clients choose instead, or nothing if they agree.
  Result<std::optional<model::BucketId>> other_bucket(const format::RowValue& row,
                                                      int32_t bucket_count) const;

 private:
  friend class BlockRouter;
  struct PartitionColumn {
    std::string name;
    model::DataType type;
    size_t position = 0;
  };
  model::TablePath path_;
  size_t width_ = 0;
  std::vector<PartitionColumn> partition_columns_;
  std::optional<format::KeyEncoder> key_;
};

}  // namespace strom::client
