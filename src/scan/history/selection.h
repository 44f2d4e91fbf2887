// Selection: the partitions, buckets and lake splits that a scan request wants. One thread.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "columnar/lake_table.h"
#include "scan/scan_request.h"

namespace strom::scan {

// By bucket; -1 mixes buckets.
using BucketSplits = std::map<int32_t, std::vector<columnar::Split>>;
// By the partition's name, which is empty for an unpartitioned table.
using PartitionSplits = std::map<std::string, BucketSplits>;

class Selection {
 public:
  // The request outlives the selection.
  explicit Selection(const ScanRequest& request) : request_(request) {}

  // The partitions in the scope of the table's refill are then not wanted.
  void skip_refilled() { skips_refilled_ = true; }
  bool wants_partition(const std::string& name) const;
  // `count` is the bucket count of the partition, or 0 for that of the table.
  bool wants_bucket(int32_t bucket, int32_t count);
  // Returns the wanted splits. Those of one bucket keep their order.
  Result<PartitionSplits> group(std::vector<columnar::Split> splits);

 private:
  const ScanRequest& request_;
  bool skips_refilled_ = false;
  std::map<int32_t, std::optional<std::set<int32_t>>> candidates_;  // by bucket count
};

// Returns the range of the timestamp column that rules out lake files.
columnar::ColumnRange timestamp_range(TimeRange times);

}  // namespace strom::scan
