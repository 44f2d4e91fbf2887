// WritePipeline: hands rows to a writer on the session's loop, while the caller's thread reads the next ones.
// One write runs at a time, so the writer takes the rows in order and none after one that it refuses. One
// thread.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "admin/session.h"
#include "async/join.h"
#include "client/writer_options.h"
#include "format/column_block.h"

namespace strom::load {

// An AppendWriter or UpsertWriter. The functions run on the session's loop.
struct RowWriter {
  std::function<async::Task<Status>(std::vector<format::RowValue>, async::Deadline)> write;
  // Empty if the writer takes no blocks.
  std::function<async::Task<Status>(format::ColumnBlock, async::Deadline)> write_block;
  std::function<async::Task<Status>(async::Deadline)> flush;
  std::function<async::Task<void>()> close;
  std::function<client::WriterTotals()> totals;
  std::string done;   // "appended"
  std::string where;  // "to fluss.t"
};

// Where a record is in the input.
struct RecordPlace {
  uint64_t position = 0;  // in the source's unit
  uint64_t record = 0;    // the number of records before it
  size_t file_index = 0;
};

// The rows of one write, which are in `block` if there is one.
struct PendingRows {
  std::vector<format::RowValue> rows;
  std::optional<format::ColumnBlock> block;
  std::vector<RecordPlace> places;  // one for each row
  size_t bytes = 0;
};

class WritePipeline {
 public:
  // The arguments outlive the pipeline.
  WritePipeline(const RowWriter& writer, admin::Session& session) : writer_(writer), session_(session) {}
  ~WritePipeline() { STROM_CHECK(!running_, "a write was not awaited"); }

  // Starts a write. It requires that wait() has succeeded since the last one.
  void start(PendingRows rows);
  // Waits for the running write. After a failure, every call returns that error.
  Status wait();
  // The first row that the writer did not take, if wait() has failed.
  const std::optional<RecordPlace>& failed_at() const { return failed_at_; }

 private:
  // These run on the loop.
  async::Task<Status> write();
  async::Task<Status> join();

  const RowWriter& writer_;
  admin::Session& session_;
  bool running_ = false;
  Status status_;
  // While a write runs, only the loop uses the following.
  PendingRows rows_;
  std::optional<async::Started<Status>> started_;
  std::optional<RecordPlace> failed_at_;
};

}  // namespace strom::load
