// What the source files of Log share. Lives on: the bucket's shard.
#pragma once

#include "log/log.h"
#include "log/log_directory.h"

namespace strom::log {

// A call that has not returned: close() waits for it.
class Log::Operation {
 public:
  explicit Operation(Log& log) : log_(log) { ++log_.operations_; }
  Operation(const Operation&) = delete;
  Operation& operator=(const Operation&) = delete;
  ~Operation() {
    if (--log_.operations_ == 0) log_.changed_.notify_all();
  }

 private:
  Log& log_;
};

// Ends what begin_maintenance() began.
class Log::Maintenance {
 public:
  explicit Maintenance(Log& log) : log_(log) {}
  Maintenance(const Maintenance&) = delete;
  Maintenance& operator=(const Maintenance&) = delete;
  ~Maintenance() {
    log_.maintenance_ = log_.exclusive_ = false;
    log_.changed_.notify_all();
  }

 private:
  Log& log_;
};

// What changes in the log when an append is written.
struct Log::AppendEffect {
  Segment* segment = nullptr;
  uint64_t bytes = 0;
  int64_t records = 0;
  model::Offset next;
  model::Timestamp timestamp;
  size_t offset_index_bytes = 0;
  size_t time_index_bytes = 0;
};

struct Log::AppendPlan {
  AppendPlan(WriterState& writers, AppendOrigin origin, bool may_resume)
      : update(writers, origin, may_resume) {}

  std::vector<format::LogBatchHeader> batches;  // as they will be in the log
  model::Offset base;
  model::Offset next;
  model::Timestamp timestamp;
  int64_t records = 0;
  uint64_t bytes = 0;
  // Batches at the beginning that the log has already: sent again, and not written again.
  std::vector<WrittenBatch> originals;
  uint64_t skipped_bytes = 0;
  WriterStateUpdate update;
  decltype(AppendOptions::planned) planned;
};

// Something that the writer does for the log:
//     WriterCall call(log);
//     call.submit(task);
//     Status status = co_await call;
// The state of the log has moved, or it has failed, when the caller goes on. What submit() needs is gone by
// the time of the wait: the frame of an append in flight is small.
class Log::WriterCall {
 public:
  explicit WriterCall(Log& log) : log_(log) {}
  WriterCall(const WriterCall&) = delete;
  WriterCall& operator=(const WriterCall&) = delete;

  // To be awaited before anything else is: the answer comes through the loop's queue.
  void submit(WriterTask task, const AppendEffect& effect = {}) {
    effect_ = effect;
    task.log = &log_;
    task.loop = &log_.loop_;
    task.done = [this](const Status& status) {
      finish(status);
      handle_.resume();  // this is gone then
    };
    ++log_.tasks_;
    log_.writer_.submit(std::move(task));
  }

  bool await_ready() const { return false; }
  void await_suspend(std::coroutine_handle<> handle) { handle_ = handle; }
  Status await_resume() { return std::move(status_); }

 private:
  void finish(const Status& status) {
    status_ = status;
    if (--log_.tasks_ == 0) log_.changed_.notify_all();
    if (!status.ok()) {
      log_.fail(status.error());
    } else if (effect_.segment != nullptr) {
      log_.written(effect_);
    }
  }

  Log& log_;
  AppendEffect effect_;
  std::coroutine_handle<> handle_;
  Status status_;
};

}  // namespace strom::log
