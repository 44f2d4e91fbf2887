// Timeline: where points in time are in the logs of a table, and what retention has left of them. Commit
// times never decrease within a bucket, so each time cuts its log in two. Blocks; one thread, not the
// connection's loop.
//
//   offset    0 … 6 | 7    8    9    10   11 |        start = 7, end = 12
//   time    deleted | 100  100  130  170  170|        cut(130) = 10, cut(99) = 7 but unproven
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/topic_transactions.h"
#include "model/lake_lineage.h"
#include "scan/history/selection.h"
#include "scan/scan_parts.h"

namespace strom::scan {

// The wanted buckets of each partition that the servers have, by its name. The list may be empty.
using ServerBuckets = std::map<std::string, std::vector<tier::SourceBucket>>;

// Returns why one part of a table cannot be reconstructed as of a time, or an empty string if it can.
using TimeCheck = std::function<Result<std::string>(int64_t time_ms)>;

class Timeline {
 public:
  // Both arguments outlive the timeline.
  Timeline(const ScanParts& parts, Selection& selection) : parts_(parts), selection_(selection) {}

  // Lists the buckets and then reads the lake's registration. The cuts at `times` are taken before the
  // listing, so that retention cannot move a log's start to one of them unnoticed.
  Status load(const std::vector<int64_t>& times);
  // Replaces load() for a caller that has listed the buckets itself.
  void adopt(std::optional<model::LakeRecord> registration);
  const ServerBuckets& partitions() const { return partitions_; }
  // Null if the scan does not use a lake snapshot.
  const model::LakeRecord* registration() const { return registration_ ? &*registration_ : nullptr; }
  // Continues without the lake, because the servers have every row.
  void forget_lake() { registration_.reset(); }
  // Returns the first offset that the registered snapshot lacks, or nullopt if the bucket was never tiered.
  std::optional<model::Offset> lake_end(const tier::SourceBucket& bucket) const;
  // Fails if a log ends before the lake does, because it may have reused offsets.
  Status check_logs_reach_lake();
  // Whether a repair or an accepted loss may have moved offsets, as far as the registration remembers.
  bool was_repaired() const;

  // Only for a scan as of a time. Returns null unless the bucket has had Kafka transactions, whose markers
  // and aborted records leave gaps in its offsets.
  const client::BucketTransactions* transactions(const tier::SourceBucket& bucket) const;

  int64_t now_ms() const { return now_ms_; }
  // Returns the offset of the first retained record that was committed after this time, or the log's end.
  Result<model::Offset> cut(const tier::SourceBucket& bucket, int64_t time_ms);
  // Whether it is certain that no deleted record was committed after this time.
  Result<bool> retains_all_after(const tier::SourceBucket& bucket, int64_t time_ms);

  // Succeeds if the table existed at this time and passes all checks. Otherwise kInvalidTimestamp gives the
  // reason and names the earliest time that passes, followed by `advice`.
  Status require(int64_t time_ms, std::vector<TimeCheck> checks, std::string_view advice = "");

 private:
  using Cuts = std::optional<std::vector<model::Offset>>;  // by bucket; nullopt for a leader's future

  Result<ServerBuckets> list();
  Result<Cuts> ask_cuts(const tier::SourceBucket& bucket, int64_t time_ms);
  Result<model::Offset> cut_by_reading(const tier::SourceBucket& bucket, int64_t time_ms);
  Status check_not_future(int64_t time_ms);
  Status check_before_open_transactions(int64_t time_ms) const;
  Result<std::optional<int64_t>> earliest_after(int64_t time_ms, const std::vector<TimeCheck>& checks) const;

  const ScanParts& parts_;
  Selection& selection_;
  int64_t now_ms_ = 0;
  ServerBuckets partitions_;
  client::TopicTransactions transactions_;
  std::optional<model::LakeRecord> registration_;
  std::map<std::pair<std::optional<model::PartitionId>, int64_t>, Cuts> cuts_;
};

// Asks the leaders of the scanned topic.
Result<client::TopicTransactions> ask_transactions(const ScanParts& parts);
// Returns a time such as "2024-02-29T13:45:07.123Z", which `--as-of` and SQL accept.
std::string instant_text(int64_t time_ms);
// Returns the commit time of the first record in [from, bucket.end), if there is one.
Result<std::optional<int64_t>> first_commit_time(const ScanParts& parts, const tier::SourceBucket& bucket,
                                                 model::Offset from);
// Returns the values of a column of 64-bit integers or timestamps, which the batch must have exactly once.
const int64_t* int64_values(const columnar::Batch& batch, const char* column);

}  // namespace strom::scan
