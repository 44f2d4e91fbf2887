// BucketCopy: the rows that one bucket of a primary-key table has at one changelog offset, page by page. It
// scans the bucket, or else reads its latest KV snapshot. Lives on: the worker's loop.
#pragma once

#include <memory>
#include <vector>

#include "format/row/value.h"
#include "ingest/table_mirror/source_cluster.h"

namespace strom::ingest::table_mirror {

// A row has a newer schema than the one in which it is read. The reader must follow the columns and restart.
inline constexpr ErrorCode kColumnsChanged = ErrorCode::kInvalidColumnProjection;
Error columns_changed();

// Its errors are those of source_error(), or kColumnsChanged.
class BucketCopy {
 public:
  static async::Task<Result<std::unique_ptr<BucketCopy>>> open(SourceCluster& source,
                                                               const model::TableInfo& table,
                                                               const SourcePartition& partition,
                                                               size_t bucket);
  virtual ~BucketCopy() = default;

  // Returns rows with the table's columns, or none after a short wait.
  virtual async::Task<Result<std::vector<format::RowValue>>> next() = 0;
  virtual bool finished() const = 0;
  // Requires finished(). The rows include no change from this offset on.
  virtual model::Offset log_end() const = 0;
  // Must run to its end before this goes away.
  virtual async::Task<void> close() = 0;
};

// For a source that cannot scan: returns the changelog offset of each bucket's latest KV snapshot, or 0 for a
// bucket whose changelog is complete. kInvalidTable, with the remedy, if a bucket has no usable snapshot.
async::Task<Result<std::vector<model::Offset>>> snapshot_offsets(SourceCluster& source,
                                                                 const model::TableInfo& table,
                                                                 const SourcePartition& partition);

}  // namespace strom::ingest::table_mirror
