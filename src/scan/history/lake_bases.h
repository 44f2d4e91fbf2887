// LakeBases: the lake snapshots from which a primary-key bucket can be replayed. Blocks; one thread, not the
// connection's loop.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scan/history/lake_history.h"
#include "scan/history/timeline.h"

namespace strom::scan {

// A way to reach the cut of a bucket; replay.h explains the offsets.
struct Route {
  enum class Base : uint8_t { kEmpty, kState, kLake };
  Base base = Base::kEmpty;
  model::Offset from;
  model::Offset cut;
  model::Offset to;
  std::optional<int64_t> snapshot = std::nullopt;  // of kLake; nullopt is the registered one

  int64_t records() const { return to - from; }
};

// Whether the lake has or had rows of a bucket that its changelog never had, such as those of a dropped
// partition with the same name. Undoing an insert cannot restore such a row.
enum class Inheritance : uint8_t { kNone, kUnknown, kSome };

class LakeBases {
 public:
  // The timeline has a registration. The arguments outlive this object.
  LakeBases(const ScanParts& parts, Timeline& timeline, LakeHistory& history)
      : parts_(parts), timeline_(timeline), history_(history), record_(*timeline.registration()) {}

  // Returns a route from an earlier snapshot near the time, if one costs less than reading `records` changes.
  // Only a `reversible` bucket can undo changes.
  Result<std::optional<Route>> nearer_route(const tier::SourceBucket& bucket, int64_t time_ms,
                                            int64_t records, bool reversible);

  Result<Inheritance> inheritance(const tier::SourceBucket& bucket);
  // Returns the time since which the rows that only the lake holds are known to be unchanged.
  Result<int64_t> settled_since();

 private:
  Result<std::optional<Route>> route_from(const lake::SnapshotSummary& snapshot,
                                          const tier::SourceBucket& bucket, int64_t time_ms, int64_t records,
                                          bool reversible);
  Result<std::optional<LakeRowSurvey>> locate(const lake::SnapshotSummary& snapshot,
                                              const tier::SourceBucket& bucket);
  Result<Inheritance> search_earlier_partition(const std::string& partition);
  Result<bool> has_unnoticed_drop() const;
  bool has_all_dropped_rows(const lake::SnapshotSummary& snapshot) const;
  bool is_first(const lake::SnapshotSummary& snapshot) const;

  const ScanParts& parts_;
  Timeline& timeline_;
  LakeHistory& history_;
  const model::LakeRecord& record_;
  std::map<std::pair<int64_t, model::TableBucket>, std::optional<LakeRowSurvey>> located_;
  std::map<std::string, Inheritance> searched_;  // by partition
  std::optional<int64_t> settled_since_;
};

}  // namespace strom::scan
