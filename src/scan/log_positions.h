// LogPositions: the bucket, offset and commit time of a partition's tiered log records, by a hash of their
// content. It gives them to the rows of a lake table that lacks those columns. The lake thus decides which
// rows exist, and a row without an equal record keeps its nulls. Any thread except the connection's loop.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "scan/history/wide_scan.h"

namespace strom::scan {

class LogPositions {
 public:
  // Reads each bucket up to its `end`, and as far back as its share of Source::merge_bytes allows. The inner
  // scan has all columns of the table, and the three system columns.
  static Result<std::shared_ptr<const LogPositions>> load(const WideScan& scan,
                                                          const std::vector<tier::SourceBucket>& buckets);

  // Returns these lake rows of the inner scan with their positions. Each position is given out once.
  Result<columnar::Batch> assign(const model::TableInfo& table, const columnar::Batch& rows) const;

 private:
  struct Record {
    uint64_t hash = 0;
    int64_t offset = 0;
    int64_t time_ms = 0;
    int32_t bucket = 0;
  };

  // Returns null if no record with this hash is left.
  const Record* take(uint64_t hash) const;

  std::vector<Record> records_;  // ordered by hash, and then newest first
  // At the first record of each hash: how often it was asked for.
  mutable std::vector<std::atomic<size_t>> taken_;
};

}  // namespace strom::scan
