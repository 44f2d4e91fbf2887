// LakeHistory: the snapshots of a table's lake table, and what their rows tell about the log. Blocks; one
// thread, not the connection's loop.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "lake/snapshot_summary.h"
#include "model/lake_lineage.h"
#include "scan/history/selection.h"
#include "scan/scan_parts.h"

namespace strom::scan {

inline constexpr size_t kMaxHistorySnapshots = 100'000;

// Returns the lake table's snapshots, newest first. It ends before those of a previous owner, whose rows the
// table's ACLs do not cover.
Result<std::vector<lake::SnapshotSummary>> own_snapshots(columnar::LakeTable& lake,
                                                         const model::LakeRecord& record);

// Returns how many of these snapshots, given newest first, cannot have rows that were removed. The registered
// one counts, since a removal may have failed after its PREPARE.
size_t snapshots_since_removal(const std::vector<lake::SnapshotSummary>& snapshots,
                               const model::LakeTableNode& node);
// Returns why time travel cannot go back this far, or an empty string if no removal is in the way.
std::string removal_since(const model::LakeTableNode& node, int64_t time_ms);

// The rows of some splits that have a commit time.
struct LakeRowSurvey {
  int64_t oldest_ms = INT64_MAX;
  int64_t newest_ms = -1;
  model::Offset newest_offset{-1};
};

class LakeHistory {
 public:
  // The arguments outlive the history.
  LakeHistory(const ScanParts& parts, Selection& selection, columnar::LakeTable& lake,
              const model::LakeRecord& record)
      : parts_(parts), selection_(selection), lake_(lake), record_(record) {}

  // Returns the tiering snapshots up to the registered one, newest first.
  Result<const std::vector<lake::SnapshotSummary>*> snapshots();
  // Returns the wanted splits of a snapshot, or of the registered one for nullopt. With `filtered`, it leaves
  // out those without a row that matches the scan's filter.
  Result<const PartitionSplits*> splits(std::optional<int64_t> snapshot, bool filtered);
  lake::ExpiredRows expired_rows() const { return lake_.expired_rows(); }
  bool has_system_columns() const { return lake_.has_system_columns(); }
  // Reads the system columns of the splits.
  Result<LakeRowSurvey> survey(const std::vector<columnar::Split>& splits) const;
  // Whether a snapshot has a row of these buckets that was committed before the time.
  Result<bool> has_row_before(std::optional<int64_t> snapshot, const std::string& partition,
                              const std::set<int32_t>& buckets, int64_t time_ms);

 private:
  Result<std::vector<columnar::Split>> plan(std::optional<int64_t> snapshot,
                                            const std::vector<columnar::ColumnRange>& ranges);

  const ScanParts& parts_;
  Selection& selection_;
  columnar::LakeTable& lake_;
  const model::LakeRecord& record_;
  std::optional<std::vector<lake::SnapshotSummary>> snapshots_;
  std::map<std::pair<std::optional<int64_t>, bool>, PartitionSplits> splits_;
};

// Returns the splits of one bucket, which may be none.
const std::vector<columnar::Split>& splits_of(const PartitionSplits& splits, const std::string& partition,
                                              int32_t bucket);
// Returns the sum of Split::rows.
int64_t rows_of(const std::vector<columnar::Split>& splits);

}  // namespace strom::scan
