// LakeSource: what a leader needs of the lake when its log may be shorter than the registered lake snapshot.
// Implemented by server/lake/stored_lake.h. Lives on: the shard that asks. Rationale:
// docs/decisions/0045-recovery-from-the-lake.md.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "async/task.h"
#include "kv/state_mark.h"
#include "kv/table.h"
#include "replica/batch_stamp.h"
#include "replica/leadership.h"

namespace strom::replica {

// What a table's registered lake snapshot holds of one bucket.
struct LakeEnd {
  model::Offset offset;  // the first one that it lacks
  int64_t snapshot = 0;
  std::string offsets_file;  // the name alone; empty if the metadata node holds the offsets itself
  std::optional<model::Timestamp> commit_time = std::nullopt;
};

class LakeSource {
 public:
  using Records = std::map<int64_t, int64_t>;  // commit timestamps by offset

  virtual ~LakeSource() = default;
  // Nothing if no snapshot covers the bucket. It does not matter whether the table's lake is enabled.
  virtual async::Task<Result<std::optional<LakeEnd>>> registered_end(model::TablePath path,
                                                                     model::TableBucket bucket) = 0;
  // Returns the offsets of those records of a topic's bucket that the snapshot has.
  virtual async::Task<Result<std::set<model::Offset>>> find_records(
      std::shared_ptr<const model::TableInfo> table, model::BucketId bucket, LakeEnd end, Records wanted) = 0;
  // Returns the stamps of the bucket's lake copy and newest KV snapshot, as far as they have any.
  virtual async::Task<Result<std::vector<BatchStamp>>> stamps(Leadership order) = 0;
  // Makes a checkpoint in `directory`, which does not exist, with the bucket's rows in that snapshot. It may
  // use `scratch`. kLakeSnapshotNotExist if and only if the lake is at fault.
  virtual async::Task<Result<kv::StateMark>> checkpoint_rows(Leadership order,
                                                             std::shared_ptr<kv::Table> table, LakeEnd end,
                                                             std::string directory, std::string scratch) = 0;
  // Uploads a checkpoint and commits it as the bucket's newest KV snapshot, in the order's leader epoch.
  virtual async::Task<Status> commit_snapshot(Leadership order, std::string directory, kv::StateMark mark,
                                              bool tagged_values) = 0;
};

}  // namespace strom::replica
