// ScanPlan: one lake snapshot, the end offsets that follow it, and the parts that together return each row
// once. Planning blocks; any thread except the connection's loop.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "model/lake_snapshot.h"
#include "scan/plan_step.h"

namespace strom::columnar {
class ScanPrefetcher;
}  // namespace strom::columnar

namespace strom::lake {
class CachingStore;
}  // namespace strom::lake

namespace strom::scan {

// In a table of up to 64 buckets, a filter with this many keys is always served by lookups.
inline constexpr size_t kMaxJoinedKeys = 1000;

struct ScanPlan {
  std::optional<int64_t> snapshot;
  std::shared_ptr<columnar::LakeTable> lake;
  lake::CachingStore* store = nullptr;  // It belongs to `lake`.
  std::shared_ptr<columnar::ScanPrefetcher> prefetcher;
  std::vector<Part> parts;
  std::vector<PlanStep> steps;  // instead of `parts`, after plan_steps()
  // The offset after the scan's records, by bucket; final once all parts are read.
  std::map<model::TableBucket, model::Offset> ends;
  bool omits_older_rows = false;  // They may be wanted, but only a lake without system columns has them.
  std::string index_explanation;  // empty unless the filter fits a secondary index
};

// kLakeSnapshotNotExist if the snapshot expired meanwhile; kLogOffsetOutOfRange if a log has lost records
// that the lake lacks.
Result<std::shared_ptr<ScanPlan>> plan_scan(const ScanParts& parts);
// The same plan as steps, of which several scans can make parts. Its `ends` are not final.
Result<std::shared_ptr<ScanPlan>> plan_steps(const ScanParts& parts);
// Whether the filter names so few primary keys, or values of an index, that a plan would look them up.
bool filter_names_keys(const ScanParts& parts);
// Whether the scan would read through an index that fits its filter.
bool may_use_index(const ScanParts& parts);
// The records that were appended after `previous` was read, in new partitions too.
Result<std::shared_ptr<ScanPlan>> plan_continuation(const ScanParts& parts, const ScanPlan& previous);

}  // namespace strom::scan
