// Index: one secondary index of one bucket, in a store of its own, and the task that opens, fills, sweeps and
// repairs it. No failure of an index reaches its bucket: the index is discarded and rebuilt.
//     IDX-1   an index at the mark M has an entry for every row that is current at M, and may have more
// So the changelog from M on brings it up to date, and an index that is being built has the mark 0.
// Lives on: the bucket's shard. Format: docs/formats/secondary-index.md.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "kv/index_steps.h"
#include "kv/key_filter.h"
#include "kv/kv_tablet.h"

namespace strom::kv {

// What the indexes of a bucket share. It outlives their tasks.
struct IndexSite {
  TabletSurroundings around;
  log::Log& log;
  Store& rows;
  std::string directory;  // of `rows`
  StateMark mark;         // of `rows`
  std::shared_ptr<Table> table;
  async::TaskScope scope;
};

// Lets one step of background work run at a time, in the order of arrival. Lives on: one shard.
class IndexTurns {
 public:
  explicit IndexTurns(async::EventLoop& loop) : waiting_(loop) {}

  // Returns false if the deadline comes first; otherwise end() must follow.
  async::Task<bool> begin(async::Deadline deadline);
  void end();

 private:
  async::WaitList waiting_;
  bool taken_ = false;
};

class Index : public std::enable_shared_from_this<Index> {
 public:
  Index(IndexSite& site, IndexId id);

  // The name of its directory.
  static std::string name_of(const IndexId& id);

  // The site's table has this index.
  void keep();
  // Deletes it in the background.
  void drop();
  bool is_wanted() const { return wanted_; }
  bool is_running() const { return running_; }
  // Returns once the first attempt to open its store has ended.
  async::Task<void> await_opening();

  // Deletes its store, and returns once a new one is complete, or the index is dropped. Lookups scan
  // meanwhile.
  async::Task<Status> rebuild(async::StopSource& stop);

  // Adds the entries of a put that the rows' store is about to get. The only error is kStorageBackpressure.
  // The call may be repeated, which adds nothing.
  Status apply(const BufferedPut& put);

  // Whether it has an entry for every row of the rows' store.
  bool is_complete() const { return maintained_ && filled_ && site_.mark.applied >= valid_from_; }
  // Why it is being rebuilt; empty if it is complete or new.
  const std::string& error() const { return error_; }
  uint64_t size_bytes() const { return maintained_ ? store_->size_bytes() : 0; }
  float pressure() const { return maintained_ ? store_->pressure() : 0; }
  const std::shared_ptr<const IndexLayout>& layout() const { return layout_; }
  int64_t built_rows() const { return built_rows_; }
  int64_t swept_entries() const { return swept_entries_; }

  // Reads a page from a complete index and the rows' store as they are at the call.
  async::Task<Result<IndexPage>> lookup(IndexQuery query, ValueReader values);
  // Persists it, so that recovery needs no earlier part of the changelog.
  async::Task<void> flush();
  // After the site's scope has stopped.
  async::Task<void> close(bool flush);

 private:
  bool is_working() const { return maintained_ && !site_.scope.stopping(); }
  async::EventLoop& loop() const { return site_.around.loop; }
  async::Worker& pool() const { return site_.around.runtime.pool(); }
  void fail(const Error& error);
  void release();
  async::Task<void> run();
  async::Task<Status> open();
  async::Task<void> discard();
  async::Task<void> poll();
  StateMark current_mark() const;

  // --- index_fill.cc
  enum class StepKind : uint8_t { kRows, kEntries, kStaleEntries };
  // Returns an empty last step if the index no longer works.
  async::Task<Result<IndexStep>> step(StepKind kind, std::string from, IndexRanges ranges = nullptr);
  async::Task<Status> fill();
  async::Task<Status> replay(model::Offset end);
  async::Task<Status> build();
  async::Task<Status> insert(BufferedPut entries);

  // --- index_sweep.cc
  bool is_sweep_due() const;
  void note_live(const BufferedPut& entries);
  async::Task<Status> keep_clean();
  async::Task<void> begin_tracking();
  async::Task<Status> sweep();
  async::Task<Status> sweep_ranges(IndexRanges ranges);
  async::Task<Status> erase_unless_live(const BufferedPut& entries);

  IndexSite& site_;
  const IndexId id_;
  const std::string directory_;
  std::shared_ptr<const IndexLayout> layout_;
  std::unique_ptr<Store> store_;
  bool wanted_ = false;
  bool running_ = false;
  bool opening_ = false;
  bool maintained_ = false;  // The store is open, and has got every put since.
  bool filled_ = false;      // It also has the entries of the rows from before.
  model::Offset applied_{0};
  // A store from the disk may lack the entries of rows that were replaced before this offset.
  model::Offset valid_from_{0};
  std::optional<async::Instant> refused_since_;
  std::string error_;
  size_t users_ = 0;  // lookups and flushes on workers
  async::WaitList changed_;

  int64_t changes_ = 0;        // since the last build or sweep
  int64_t rows_at_sweep_ = 0;  // or at the build
  int64_t sweep_ratio_ = 1;    // A sweep is due after so many changes per row.
  bool awaits_changes_ = false;
  // During a sweep, it has every entry that must stay.
  std::optional<KeyFilter> live_;
  uint64_t live_salt_ = 0;
  std::deque<IndexRanges> stale_ranges_;  // that lookups have reported
  int64_t built_rows_ = 0;
  int64_t swept_entries_ = 0;
};

}  // namespace strom::kv
