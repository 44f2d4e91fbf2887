// Scan: all rows of a bucket as they were when it began, read a page at a time. Scans: those of one tablet;
// its store can be closed when they have ended. Live on: the bucket's shard; pages are read, and cursors
// freed, on workers. Upstream counterpart: kv/scan/ScannerContext.
#pragma once

#include <functional>
#include <limits>
#include <memory>
#include <vector>

#include "async/runtime.h"
#include "async/task.h"
#include "async/wait_list.h"
#include "kv/store.h"
#include "kv/value_codec.h"

namespace strom::kv {

struct ScanPage {
  std::vector<Slice> rows;  // the parts of a value batch: docs/formats/kv-batch.md
  size_t bytes = 0;         // of all parts
  int32_t row_count = 0;
  bool more = false;  // there are rows behind these
};

class Scan {
 public:
  // `runtime` and `loop` outlive it.
  Scan(async::Runtime& runtime, async::EventLoop& loop, std::unique_ptr<StoreCursor> cursor,
       ValueReader values = {});
  Scan(const Scan&) = delete;
  Scan& operator=(const Scan&) = delete;
  ~Scan();  // after end()

  // Makes all pages have the keys too.
  void add_keys() { with_keys_ = true; }

  // What it shows.
  const StateMark& mark() const { return mark_; }

  struct PageSize {
    size_t bytes = std::numeric_limits<size_t>::max();   // the last row may go beyond it; there is always one
    int64_t rows = std::numeric_limits<int32_t>::max();  // at least 1
    bool with_keys = false;                              // Each row's key precedes it as a record of its own.
  };
  // The next rows; none only when there are no more. Holds no files until the next call. One call at a time,
  // and none after an error: kNotLeaderOrFollower after the end; those of the store.
  async::Task<Result<ScanPage>> next(PageSize size);

  // Returns when nothing is read any more and all that the scan held is free. May be called again, also while
  // the first call runs; whoever calls holds the scan until then.
  async::Task<void> end();
  // `told` is called when the scan begins to end, whoever ends it.
  void when_ending(std::function<void()> told) { told_ = std::move(told); }

 private:
  struct Reader;
  async::Runtime& runtime_;
  async::EventLoop& loop_;
  StateMark mark_;
  std::shared_ptr<Reader> reader_;  // null: all is free
  std::function<void()> told_;
  bool with_keys_ = false;
  bool reading_ = false;
  bool ending_ = false;
  async::WaitList changed_;  // reading_ or reader_
};

// Reads what Scan::next() returns, and leaves the cursor paused before the next page. Blocks: for workers.
Result<ScanPage> read_scan_page(StoreCursor& cursor, ValueReader& values, Scan::PageSize size);

class Scans {
 public:
  Scans(async::Runtime& runtime, async::EventLoop& loop) : runtime_(runtime), loop_(loop) {}

  // kNotLeaderOrFollower after close().
  Result<std::shared_ptr<Scan>> begin(std::unique_ptr<StoreCursor> cursor, ValueReader values = {});
  // Ends all; no other begins.
  async::Task<void> close();

 private:
  async::Runtime& runtime_;
  async::EventLoop& loop_;
  std::vector<std::weak_ptr<Scan>> scans_;
  bool closed_ = false;
};

}  // namespace strom::kv
