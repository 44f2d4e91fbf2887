// MisplacedRows: finds the rows of a bucket that belong to another partition. Fluss and releases before 0.5
// stored such rows. Any thread, one at a time.
#pragma once

#include "tier/table_reader.h"

namespace strom::tier {

class MisplacedRows {
 public:
  // Both arguments outlive the object.
  MisplacedRows(const model::TableInfo& table, const SourceBucket& source) : table_(table), source_(source) {}

  Status add(const arrow::RecordBatch& rows);
  // Returns the partition values of a row that is in the right place, or none before the first such row.
  const std::vector<format::Value>& partition() const { return partition_; }
  // Logs the misplaced rows, if there are any.
  void report() const;

 private:
  const model::TableInfo& table_;
  const SourceBucket& source_;
  std::vector<format::Value> partition_;
  int64_t count_ = 0;
};

}  // namespace strom::tier
