// LogRetention: whether a log table still has every row that it had at an earlier time. Blocks; one thread,
// not the connection's loop.
#pragma once

#include <map>
#include <vector>

#include "scan/history/lake_history.h"
#include "scan/history/timeline.h"

namespace strom::scan {

class LogRetention {
 public:
  // Rows that were committed up to `before_ms` are not wanted. The references outlive this object.
  LogRetention(const ScanParts& parts, Timeline& timeline, int64_t before_ms)
      : parts_(parts), table_(parts.request().table), timeline_(timeline), before_ms_(before_ms) {}

  // Returns one check per bucket, and one for the lake if `history` is not null. They refer to both objects.
  std::vector<TimeCheck> checks(LakeHistory* history);
  // Whether an offset without a record before `cut` may be a row that a topic still had at that time.
  bool needs_every_offset(const tier::SourceBucket& bucket, model::Offset cut, int64_t time_ms) const;

 private:
  Result<std::string> check_expiry(const tier::SourceBucket& bucket, int64_t time_ms);
  Result<std::string> check_compaction(const tier::SourceBucket& bucket, int64_t time_ms);
  Result<std::string> check_lake(LakeHistory& history, int64_t time_ms) const;
  Result<model::Offset> first_missing_offset(const tier::SourceBucket& bucket);

  const ScanParts& parts_;
  const model::TableInfo& table_;
  Timeline& timeline_;
  int64_t before_ms_;
  std::map<model::TableBucket, model::Offset> first_missing_;
};

}  // namespace strom::scan
