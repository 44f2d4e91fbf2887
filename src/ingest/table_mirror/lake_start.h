// LakeStart: begins a rebuild at its table's registered lake snapshot. It copies the snapshot's rows, and the
// logs then continue at its offsets. A row's position is its number in the snapshot. Lives on: the worker's
// loop. Rationale: docs/decisions/0122-switches.md.
#pragma once

#include "ingest/lake_access.h"
#include "ingest/table_mirror/feed_state.h"

namespace strom::ingest::table_mirror {

class LakeStart {
 public:
  explicit LakeStart(FeedState& table)
      : table_(table), worker_(table.worker), source_(table.context.source) {}

  // It requires a session, and returns at once if the copy is complete.
  async::Task<Status> run();
  // Returns the rows that the checkpoint does not count yet.
  int64_t pending_rows() const { return position_ - table_.state.lake.position; }

 private:
  async::Task<Status> choose_snapshot();
  async::Task<Status> copy_parts(LakeHistory& history);
  async::Task<Status> copy_part(LakeHistory& history, size_t part);
  async::Task<Status> store(size_t next_part);

  FeedState& table_;
  Worker& worker_;
  SourceCluster& source_;
  std::unique_ptr<client::SourceWriter> writer_;  // of one partition
  int64_t position_ = table_.state.lake.position;
};

}  // namespace strom::ingest::table_mirror
