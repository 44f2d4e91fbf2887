// Standby: the KV store of a follower that is next in line to lead. A background task replays the changelog
// into it up to the high watermark, and promotion takes the open store over.
//     changelog   |- in the store -|- replayed next -|- may yet be truncated -|
//                               offset()       high watermark             log end
// A failure only makes the next failover slower: it never affects replication.
// docs/decisions/0034-fast-failover.md. Lives on: the bucket's shard. Upstream counterpart: the standby
// replica of server/replica/Replica.
#pragma once

#include <functional>

#include "async/scope.h"
#include "async/turns.h"
#include "kv/recovery.h"

namespace strom::replica {

// Bounds the downloads and the replay memory of one shard's standbys.
struct StandbyLimits {
  struct Slots {
    size_t free;
    async::WaitList freed;
  };
  StandbyLimits(async::EventLoop& loop, bool keeps)
      : rebuilding{2, async::WaitList(loop)}, tailing{8, async::WaitList(loop)}, keeps_stores(keeps) {}

  Slots rebuilding;  // opening a store and catching up, which may take minutes
  Slots tailing;
  bool keeps_stores;  // If false, no follower on this server opens a store.
};

class Standby {
 public:
  using MakeSpec = std::function<async::Task<Result<kv::KvTablet::Spec>>()>;

  // All references are valid until close() has returned.
  Standby(const kv::TabletSurroundings& states, StandbyLimits& limits, log::Log& log, MakeSpec make_spec);

  // The log is committed below `high_watermark`. An empty log needs no store.
  void follow(model::Offset high_watermark);
  // A snapshot has the rows below `offset`. The store is flushed, so that retention may delete their
  // changelog.
  void release(model::Offset offset);
  // The table has changed. Its indexes follow, even if no write comes.
  void refresh();
  // A committed snapshot below the high watermark has this StateMark::purged. It replaces a store with a
  // lower one. If the standby is retired, such a store is deleted. The caller repeats this until purged()
  // agrees.
  void request_purge(model::Timestamp purged);
  model::Timestamp purged() const { return purged_; }
  // Closes the store in the background, until the next follow(). Its files stay.
  void retire();
  // Nothing while no store is open.
  std::optional<model::Offset> offset() const { return offset_; }
  // The same of its files: after a crash, the changelog is needed from here on.
  std::optional<model::Offset> durable_offset() const {
    return offset_ ? std::optional(durable_) : std::nullopt;
  }
  // The store is open and keeps up with the log.
  bool is_warm() const { return offset_ && target_ && failures_ == 0 && (tailing_ || offset_ >= target_); }

  // Ends the background task after the work in progress, or sooner with `stop`. Then state() is for
  // KvTablet::open(); it has no store unless that is healthy.
  async::Task<void> finish(async::StopSource& stop);
  kv::RecoveredState& state() { return state_; }
  // Before it is destroyed. May be called again.
  async::Task<void> close(bool flush);

 private:
  async::Task<void> run();
  async::Task<Status> catch_up();
  bool needs_flush() const { return offset_ && durable_ < released_ && released_ <= *offset_; }
  async::Task<Status> flush();
  async::Task<Status> purge(std::shared_ptr<kv::Table> table, int64_t replayed);
  async::Task<Status> remove_unpurged_store();
  async::Task<void> note_failure(Error error);
  async::Task<void> close_store(bool flush);
  void interrupt();

  const kv::TabletSurroundings& states_;
  StandbyLimits& limits_;
  log::Log& log_;
  const MakeSpec make_spec_;
  kv::RecoveredState state_;  // lent to the recovery during catch_up()
  std::optional<model::Offset> offset_;
  model::Offset durable_{0};
  model::Offset released_{0};
  model::Timestamp purged_ = model::kNoTimestamp;
  model::Timestamp requested_purge_ = model::kNoTimestamp;
  bool replacing_ = false;  // The catch_up() in progress downloads a purged snapshot.
  bool table_changed_ = false;
  bool tailing_ = false;                    // the last catch_up() was no rebuild
  std::optional<model::Offset> target_;     // nothing: retired
  int failures_ = 0;                        // in a row
  std::optional<async::StopSource> round_;  // of the catch_up() in progress
  // Under a row TTL: when the next sweep is due, and the key at which it continues.
  async::Instant purge_at_ = async::Instant::never();
  Buffer purge_from_;
  async::WaitList changed_;
  async::Turns closing_;
  async::TaskScope scope_;
};

}  // namespace strom::replica
