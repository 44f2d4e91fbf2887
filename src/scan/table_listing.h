// TableListing: the buckets that a scan wants, and the lake snapshot that precedes their logs. Blocks; any
// thread except the connection's loop.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "model/lake_lineage.h"
#include "scan/history/selection.h"
#include "scan/scan_parts.h"

namespace strom::scan {

struct TableListing {
  struct Partition {
    std::vector<tier::SourceBucket> buckets;  // There may be none.
    int32_t bucket_count = 0;
    std::optional<model::PartitionId> id;
  };

  std::map<std::string, Partition> partitions;  // the wanted ones, by name; "" for an unpartitioned table
  tier::PartitionIds other_partitions;
  std::optional<model::LakeRecord> snapshot;
};

// Asks only the leaders of the wanted buckets, and leaves out the snapshot.
Result<TableListing> list_buckets(const ScanParts& parts, Selection& selection);
// Takes the snapshot after the buckets, so that it holds whatever retention removed from them. If the request
// has a cut, the buckets end there, and the snapshot may be past it.
Result<TableListing> list_table(const ScanParts& parts, Selection& selection);

// Returns the first offset that the snapshot lacks, or nothing if the bucket was never tiered.
std::optional<model::Offset> tiered_end(const std::optional<model::LakeRecord>& snapshot,
                                        const tier::SourceBucket& bucket);

}  // namespace strom::scan
