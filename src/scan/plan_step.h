// PlanStep: some rows of a scan plan, independent of the columns that will be read. A value.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "scan/scan_parts.h"

namespace strom::scan {

struct PlanStep {
  // The argument may differ from the ScanParts that planned in its columns, but in nothing else.
  std::function<std::vector<Part>(const ScanParts&)> parts;
  int64_t estimated_rows = 0;
  // If there are any, the step's rows are those of these splits, with the changes in [from, changes->end)
  // applied.
  std::vector<columnar::Split> splits = {};
  std::optional<tier::SourceBucket> changes = std::nullopt;
  model::Offset from = {};
  bool reads_lake = true;  // It is false only if the step certainly reads no lake file.
};

// ScanParts describes the arguments.
PlanStep log_step(const tier::SourceBucket& bucket, model::Offset from);
PlanStep split_step(columnar::Split split, const LakeRowFilter& filter = {});
PlanStep current_step(columnar::Split split);
PlanStep count_step(const tier::SourceBucket& bucket);
PlanStep state_step(const tier::SourceBucket& bucket, model::Offset* end);
PlanStep merge_step(const tier::SourceBucket& bucket, std::vector<columnar::Split> splits, model::Offset from,
                    model::Offset* end, bool state_has_rows);
// The splits have the bucket's rows at `tiered`, which is past its end. The changes in between are undone.
PlanStep rewind_step(const tier::SourceBucket& bucket, std::vector<columnar::Split> splits,
                     model::Offset tiered);
PlanStep lookup_step(std::vector<format::RowValue> keys, std::vector<tier::SourceBucket> buckets);
PlanStep index_step(IndexMatch match, std::vector<tier::SourceBucket> buckets);
// One part that reads the steps in order.
PlanStep chained_step(std::vector<PlanStep> steps);

std::vector<Part> parts_of_steps(const std::vector<PlanStep>& steps, const ScanParts& parts);

}  // namespace strom::scan
