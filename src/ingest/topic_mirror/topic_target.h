// TopicTarget: creates, opens, alters and fsyncs the target of one mirrored topic. Lives on: the worker's
// loop, one call at a time.
#pragma once

#include "ingest/topic_mirror/copy_state.h"

namespace strom::ingest::topic_mirror {

class TopicTarget {
 public:
  explicit TopicTarget(CopyState& topic) : topic_(topic), context_(topic.context), worker_(topic.worker) {}

  // Opens the writer. If it has first created the target, it must be called again after a checkpoint.
  async::Task<Status> open();
  bool awaits_checkpoint() const { return !context_.supervisor.has_stored(needs_checkpoint_); }
  async::Task<void> close();
  async::Task<Status> apply_settings();
  async::Task<Status> add_partitions();
  // Makes the target's replicas fsync, and verifies that they have lost no record.
  async::Task<Status> fsync();
  // Whether records have waited for fsync() for a checkpoint interval.
  bool is_fsync_due() const;
  // Whether fsync() has covered the ends that the last refresh has found.
  bool has_fsynced_goals() const;

 private:
  async::Task<Status> drop_for_resync();
  async::Task<Result<model::TableInfo>> make_target();
  async::Task<Status> adopt_target(model::TableInfo target);
  async::Task<Result<model::TableInfo>> find_own_target();
  async::Task<Status> find_positions();

  CopyState& topic_;
  CopyContext& context_;
  Worker& worker_;
  int64_t needs_checkpoint_ = 0;  // the ticket of the checkpoint that stores a new target's ID
  int64_t verified_refreshes_ = 0;
  bool was_slow_ = false;
  async::Instant next_fsync_{};
};

}  // namespace strom::ingest::topic_mirror
