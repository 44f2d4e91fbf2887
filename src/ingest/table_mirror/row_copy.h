// RowCopy: copies the rows of a mirrored table's primary-key buckets, and follows its logs. The change at
// offset N of a source bucket has the position N + 1, and copied rows have the position 0. Lives on: the
// worker's loop.
#pragma once

#include "ingest/table_mirror/feed_state.h"

namespace strom::ingest::table_mirror {

class RowCopy {
 public:
  explicit RowCopy(FeedState& table)
      : table_(table),
        context_(table.context),
        worker_(table.worker),
        source_(context_.source),
        number_(context_.feeds++) {}

  // These require a session. The first two return after about 100 ms.
  async::Task<Status> copy_some();
  async::Task<Status> follow_some();
  async::Task<void> stop_following();
  // Returns the number of changes that it has written after the first copy.
  int64_t changes() const { return changes_; }

 private:
  async::Task<Status> copy_page();
  async::Task<Status> start_following();
  async::Task<Status> write(const client::LogRows& batch);
  async::Task<Status> fsync_source(Partition& partition);
  Status check_bucket(const Partition& partition, size_t bucket, const format::RowValue& row);
  Error diverged(const Partition& partition, size_t bucket);

  FeedState& table_;
  FeedContext& context_;
  Worker& worker_;
  SourceCluster& source_;
  const size_t number_;
  int64_t changes_ = 0;
};

}  // namespace strom::ingest::table_mirror
