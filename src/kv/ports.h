// What the state of a bucket needs of the server around it. Implemented by server/tablet; by simple ones in
// tests. Lives on: the bucket's shard.
#pragma once

#include <optional>
#include <string>

#include "async/deadline.h"
#include "async/task.h"
#include "base/result.h"
#include "kv/state_mark.h"
#include "log/log_reader.h"
#include "model/table_bucket.h"
#include "model/table_path.h"

namespace strom::kv {

class IdSource {
 public:
  virtual ~IdSource() = default;
  // Ids that no other bucket of the table gets, now or after any restart. All buckets reserve whole segments
  // of table.auto-increment.cache-size ids, from 1 on; so whoever has one of a segment has all of it.
  virtual async::Task<Result<IdRange>> reserve_ids(model::TablePath path, int32_t column_id,
                                                   int64_t count) = 0;
};

struct SnapshotExtent {
  model::Offset offset;  // the snapshot has all changes before it
  uint64_t bytes = 0;    // 0: not known
};

// The `log_end` of a caller that has no changelog, and starts one at the restored snapshot.
inline constexpr model::Offset kNoChangelog{INT64_MAX};

class SnapshotSource {
 public:
  virtual ~SnapshotSource() = default;
  // The snapshot that restore() would try first, from the metadata alone. Nothing when there is none.
  virtual async::Task<Result<std::optional<SnapshotExtent>>> newest(model::TableBucket bucket,
                                                                    model::Offset log_end) = 0;
  // Replaces `directory` with the newest snapshot of the bucket that is whole, ready for
  // Stores::adopt(); snapshots that are not are skipped, and the reason is logged. Nothing when there is
  // none. Snapshots that reach behind `log_end` are of no use, since a power loss took the end of the
  // changelog. kDiskWriteLocked: the disk has no room for it. Another error: nobody can say whether there is
  // one; also when `stop`, which may be null, has ended the download.
  virtual async::Task<Result<std::optional<StateMark>>> restore(model::PhysicalTablePath path,
                                                                model::TableBucket bucket,
                                                                std::string directory, model::Offset log_end,
                                                                async::StopSource* stop) = 0;
  // Returns once no restore can adopt a snapshot of the bucket that an accepted loss has discarded. A source
  // without remote storage has nothing to do.
  virtual async::Task<Status> mark_discarded(model::PhysicalTablePath, model::TableBucket) {
    co_return Status();
  }
};

// A bucket's changelog including the part that is only in remote storage.
class Changelog {
 public:
  virtual ~Changelog() = default;
  virtual async::Task<Result<model::Offset>> start() = 0;
  virtual async::Task<Result<log::ReadResult>> read(log::ReadRequest request) = 0;
};

}  // namespace strom::kv
