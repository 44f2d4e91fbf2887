// What a scan does about a lake table without the bucket, offset and timestamp columns, as Fluss 1.0 creates
// it. Their values come from the log as far back as that goes, and older rows are reported. Any thread except
// the connection's loop. Written down in docs/reference/sql.md.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "model/lake_lineage.h"
#include "scan/history/selection.h"
#include "scan/scan_plan.h"

namespace strom::scan {

// Whether the plan reads a lake snapshot whose table lacks the system columns.
bool lacks_system_columns(const ScanPlan& plan);
// Whether the scan returns one of them. The files of a table with a bucket key tell their bucket anyway.
bool returns_missing_column(const ScanRequest& request, const ScanPlan& plan);
// Whether the changelog of a primary-key table should be applied to the lake's rows from its start, which
// gives each key that it changes an offset and a timestamp.
bool replays_whole_changelog(const ScanRequest& request, const ScanPlan& plan,
                             const model::LakeRecord& record);

// Whether a system column of this batch of the scan has a null.
bool has_missing_values(const ScanRequest& request, const columnar::Batch& batch);
// Warns of rows that lack those values, or that the plan omits. It is kInvalidTimestamp instead if the source
// refuses such rows and the result may be wrong without showing it.
Status report_missing_values(const ScanParts& parts, const ScanPlan& plan);

// Chooses for each partition of a log table where its tiered rows come from. One thread.
class TieredRowSource {
 public:
  using Buckets = std::vector<tier::SourceBucket>;

  // The arguments outlive this object, and `parts` also the parts that it makes.
  TieredRowSource(const ScanParts& parts, const ScanPlan& plan, const model::LakeRecord& record)
      : parts_(parts), plan_(plan), record_(record) {}

  // Whether the logs of these buckets have exactly the partition's rows in the lake.
  Result<bool> are_in_log(const std::string& partition, const Buckets& buckets);
  // Whether the lake has rows of the partition that its logs never had, such as those of a dropped one.
  Result<bool> include_others(const std::string& partition, const Buckets& buckets);
  // Whether reading the log alone gives every row that the scan's conditions can accept.
  bool need_no_lake() const;
  // Returns the rows of the splits by bucket. Each has the system columns of an equal record of the log, if
  // there is one among the newest that fit in Source::merge_bytes.
  Result<std::map<int32_t, std::vector<Part>>> with_log_positions(const BucketSplits& splits,
                                                                  const Buckets& buckets) const;

 private:
  // Returns the partition's rows in the lake minus its tiered offsets.
  Result<int64_t> surplus(const std::string& partition, const Buckets& buckets);

  const ScanParts& parts_;
  const ScanPlan& plan_;
  const model::LakeRecord& record_;
  std::optional<std::map<std::string, int64_t>> lake_rows_;  // by partition
};

}  // namespace strom::scan
