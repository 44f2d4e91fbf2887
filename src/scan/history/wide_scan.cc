#include "scan/history/wide_scan.h"

#include <algorithm>

#include <arrow/record_batch.h>

namespace strom::scan {

using columnar::Batch;
using columnar::BatchStream;

Result<std::shared_ptr<const WideScan>> WideScan::make(const ScanParts& outer,
                                                       const std::vector<std::string>& extra) {
  const ScanRequest& wanted = outer.request();
  ScanRequest request{.table = wanted.table,
                      .partitions = wanted.partitions,
                      .buckets = wanted.buckets,
                      .changelog = true,
                      .ordered = wanted.ordered};
  for (const std::vector<std::string>* names : {&wanted.columns, &extra}) {
    for (const std::string& name : *names) {
      if (std::ranges::count(request.columns, name) == 0) request.columns.push_back(name);
    }
  }
  auto inner = STROM_TRY(ScanParts::make(outer.source(), std::move(request), nullptr));
  return std::make_shared<const WideScan>(outer, std::move(inner));
}

Batch WideScan::narrow(const Batch& batch) const {
  arrow::ArrayVector columns;
  for (const std::string& name : outer_.request().columns) columns.push_back(batch->GetColumnByName(name));
  return arrow::RecordBatch::Make(outer_.schema(), batch->num_rows(), std::move(columns));
}

Part transform_part(Part part, BatchTransform transform) {
  return [part = std::move(part), transform = std::move(transform)]() -> Result<BatchStream> {
    BatchStream stream = STROM_TRY(part());
    return BatchStream([transform, stream = std::move(stream)]() mutable -> Result<Batch> {
      Batch batch = STROM_TRY(stream());
      if (batch == nullptr) return batch;
      return transform(batch);
    });
  };
}

void add_partition_parts(ScanPlan& plan, std::map<int32_t, std::vector<Part>> by_bucket, bool ordered) {
  std::vector<Part> all;
  for (auto& [bucket, parts] : by_bucket) {
    if (ordered && parts.size() > 1) parts = {chain(parts)};
    std::ranges::move(parts, std::back_inserter(all));
  }
  if (ordered && by_bucket.contains(-1)) all = {chain(all)};
  std::ranges::move(all, std::back_inserter(plan.parts));
}

}  // namespace strom::scan
