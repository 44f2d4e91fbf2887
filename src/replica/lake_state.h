// LakeState: what a replica knows of its table's lake: the lag, which rows may expire, and whether writes
// must be refused. Lives on: the bucket's shard. Rationale: docs/decisions/0024-lake-coordination.md.
#pragma once

#include "remote/tiered_log.h"
#include "replica/lake_progress.h"

namespace strom::replica {

class Replica;

class LakeState {
 public:
  // Counts a write from check_writable() until it ends, which prevents a seal.
  struct RunningWrite {
    explicit RunningWrite(LakeState& lake) : count(++lake.running_writes_) {}
    RunningWrite(const RunningWrite&) = delete;
    RunningWrite& operator=(const RunningWrite&) = delete;
    ~RunningWrite() { --count; }
    size_t& count;
  };

  explicit LakeState(Replica& owner) : replica_(owner) {}

  // The lake has had the rows before `end` since that time. Until the first call, no row expires.
  void set_end(model::Offset end, model::Timestamp since);
  std::optional<model::Offset> end() const { return progress_.end(); }
  // Returns nothing for a table without a lake, and before set_end(). May read one batch, for its timestamp.
  async::Task<Result<std::optional<LakeLag>>> lag(model::Timestamp now);
  // The same without I/O: the age is 0 until lag() has read that batch.
  std::optional<LakeLag> last_lag(model::Timestamp now) const;

  // Rows expire only up to an offset for which the lake was verified after they became due (LAKE-12). Returns
  // the end of the segments that wait for that, and withdraws a clearance that is no longer needed.
  std::optional<model::Offset> request_clearance(model::Timestamp now);
  void grant_clearance(model::Offset end) { cleared_ = end; }
  // Makes retention keep the rows that are not cleared, and release those that the lake has had long enough.
  void apply_to(remote::Retention& retention) const;

  // See LakeTableNode::holds_writes.
  void hold_writes(bool hold) { holds_writes_ = hold; }
  bool holds_writes() const { return holds_writes_; }
  // If the replica leads and the lake has its whole log, rejects writes for this long and returns true. A
  // duration of 0 lifts the seal.
  bool seal_for(async::Duration duration);
  // Rejects writes for this long, whatever the lake has, and returns whether none is under way.
  bool seal_for_drop(async::Duration duration);
  bool has_running_writes() const { return running_writes_ > 0; }
  Status check_writable() const;

 private:
  Replica& replica_;
  LakeProgress progress_;
  model::Offset cleared_{0};
  bool holds_writes_ = false;
  model::Offset floor_{0};  // the log's start, if the table was never tiered
  std::optional<std::pair<model::Offset, model::Timestamp>> oldest_untiered_;
  async::Instant sealed_until_;
  async::Instant dropping_until_;
  size_t running_writes_ = 0;
};

}  // namespace strom::replica
