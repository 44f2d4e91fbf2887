// WideScan: reads the columns of a scan together with those that time travel needs, and removes them again.
// Any thread; it outlives its parts and their streams.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "scan/scan_plan.h"

namespace strom::scan {

class WideScan {
 public:
  // `outer` outlives the result.
  static Result<std::shared_ptr<const WideScan>> make(const ScanParts& outer,
                                                      const std::vector<std::string>& extra);
  WideScan(const ScanParts& outer, std::unique_ptr<ScanParts> inner)
      : outer_(outer), inner_(std::move(inner)) {}

  const ScanParts& outer() const { return outer_; }
  // Its parts return each wanted and each extra column once.
  const ScanParts& inner() const { return *inner_; }
  // Returns the columns of the outer scan.
  columnar::Batch narrow(const columnar::Batch& batch) const;

 private:
  const ScanParts& outer_;
  std::unique_ptr<ScanParts> inner_;
};

using BatchTransform = std::function<Result<columnar::Batch>(const columnar::Batch&)>;

// Returns a part that passes each batch of `part` through `transform`.
Part transform_part(Part part, BatchTransform transform);
// Adds the parts of one partition's buckets. With `ordered`, one cursor reads all parts of a bucket.
void add_partition_parts(ScanPlan& plan, std::map<int32_t, std::vector<Part>> by_bucket, bool ordered);

}  // namespace strom::scan
