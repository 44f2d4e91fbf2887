// AppendWriter: the ordered writer of some logs of a data directory. What shards hand over is worked off in
// rounds: all that waits is taken at once, the appends of one log go to the disk in one vectored write, and
// each loop gets the completions of the round in one post. A few small appends wait for those that the same
// turn of a loop still brings: to wake a thread costs more than to write them. A failure latches: it and all
// that follows fail with its reason. submit() any thread; the work runs on the writer's own thread. Upstream
// has no counterpart.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <variant>
#include <vector>

#include "async/event_loop.h"
#include "async/worker.h"
#include "base/bytes.h"
#include "log/failure_latch.h"
#include "log/file_cache.h"
#include "log/group_sync.h"

namespace strom::log {

struct SegmentPaths {
  std::string log;
  std::string offset_index;
  std::string time_index;
  std::string record_times = {};  // exists only for larger segments of topics
};

// Entries for an index file. May be empty.
struct IndexWrite {
  uint64_t position = 0;
  Buffer bytes;
};

// Writes them; without entries there need be no file.
Status write_index(FileCache& files, const std::string& path, const IndexWrite& write);
// Adds entries to a record time index. A failure only leaves a gap in it.
void append_record_times(FileCache& files, const std::string& path, ByteView entries);

struct SegmentAppend {
  std::shared_ptr<const SegmentPaths> segment;
  uint64_t position = 0;
  Slice records;
  IndexWrite offset_index;
  IndexWrite time_index;
  Buffer record_times = {};
};

// Anything else that must happen between the appends of a log: runs on the writer's thread.
using WriterJob = std::move_only_function<Status()>;

// Completes once the journal holds nothing of the log, so that its files may be changed in other ways than by
// appends. No other task of the log may be pending.
struct JournalRelease {};

class Journal;

struct WriterTask {
  const void* log = nullptr;  // the order is kept among tasks of one log
  async::EventLoop* loop = nullptr;
  std::variant<SegmentAppend, WriterJob, JournalRelease> work;
  std::move_only_function<void(const Status&)> done;  // called on `loop`, in the order of the tasks
};

class AppendWriter {
 public:
  // `failure` belongs to the directory, and is set when a write fails. With `sync` and `journal`, appends
  // are durable before they complete; both are null otherwise.
  AppendWriter(std::unique_ptr<async::Worker> worker, FileCache& files, FailureLatch& failure,
               GroupSync* sync, Journal* journal)
      : worker_(std::move(worker)), files_(files), failure_(failure), sync_(sync), journal_(journal) {}
  // Nothing is pending by then.
  ~AppendWriter();

  void submit(WriterTask task);
  uint64_t pending_bytes() const { return pending_bytes_.load(std::memory_order_relaxed); }
  // Counts only the rounds that had appends.
  uint64_t completed_rounds() const { return completed_rounds_.load(std::memory_order_relaxed); }

 private:
  class Round;
  void end_turn();
  void begin_round();
  void run_round();
  void release_from_journal(std::vector<WriterTask>& tasks);
  void end_round();

  std::unique_ptr<async::Worker> worker_;
  FileCache& files_;
  FailureLatch& failure_;
  GroupSync* const sync_;
  Journal* const journal_;
  std::atomic<uint64_t> pending_bytes_ = 0;
  std::atomic<uint64_t> completed_rounds_ = 0;
  std::mutex mutex_;
  std::vector<WriterTask> queue_;
  size_t queued_bytes_ = 0;
  bool scheduled_ = false;  // a round runs, or will at once
};

}  // namespace strom::log
