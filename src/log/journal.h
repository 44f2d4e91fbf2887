// Journal: a copy of the small appends of one AppendWriter, so that a round needs one fsync however many
// segments it touches. A checkpoint fsyncs those segments in the background and then empties the journal;
// meanwhile the writer fsyncs its segments itself. Lives on: the writer's thread and the pool.
// Format: docs/formats/journal.md. Design: docs/decisions/0056-group-commit-journal.md. Upstream has no
// counterpart.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "async/runtime.h"
#include "log/failure_latch.h"
#include "log/group_sync.h"

namespace strom::log {

class Journal {
 public:
  // The references outlive the journal. A failed checkpoint sets `failure`.
  struct Environment {
    async::Runtime& runtime;
    GroupSync& sync;
    FailureLatch& failure;
    std::string directory;  // the data directory
    uint64_t max_bytes = 0;
  };
  // Bytes that the caller has already written to a segment of `log`.
  struct Append {
    const void* log = nullptr;
    const std::string* segment = nullptr;
    uint64_t position = 0;
    ByteView bytes;
  };
  using Released = std::move_only_function<void(const Status&)>;

  // `file` is empty. The journal may be destroyed once every log has been released.
  Journal(Environment environment, std::unique_ptr<async::File> file);

  // Writes one record, and returns the file whose fsync makes the appends durable. Returns null if the
  // journal cannot take them now; the caller must then fsync the segments.
  Result<std::shared_ptr<async::File>> write(const std::vector<Append>& appends);
  // Calls `released`, on any thread, once no replay can write to the files of `log`. Until then they may only
  // be appended to or deleted by retention.
  void release(const void* log, Released released);
  // Makes a checkpoint that also overwrites the rows in the file, which would otherwise outlive their
  // segments. Calls `wiped` on any thread; the journal must live until then.
  void wipe(Released wiped);
  // True if every append in it has been fsynced in its segment.
  bool empty() const;

 private:
  struct Checkpoint;
  void start_checkpoint();
  Result<std::shared_ptr<async::File>> rewrite(const Checkpoint& checkpoint,
                                               const std::string& segment) const;
  void sync_segments(std::unique_ptr<Checkpoint> checkpoint);
  bool was_deleted(const std::string& path) const;
  void finish_checkpoint(Status synced);

  const Environment environment_;
  const std::string prefix_;  // of the paths of all segments
  const std::shared_ptr<async::File> file_;
  mutable std::mutex mutex_;
  uint64_t generation_;
  uint64_t end_ = 0;
  std::set<std::string> segments_;
  std::set<const void*> logs_;
  bool checkpointing_ = false;
  uint64_t stale_end_ = 0;  // Earlier generations have left rows up to here.
  bool wipes_ = false;      // The next checkpoint to finish overwrites them.
  std::vector<Released> waiting_;
};

}  // namespace strom::log
