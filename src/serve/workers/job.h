// WorkerJob: a submitted statement, between the worker that produces its frames and the WorkerQuery that
// reads them. Lives on: the pool's loop, after its construction.
#pragma once

#include <functional>
#include <optional>

#include "async/wait_list.h"
#include "serve/workers/backlog.h"
#include "serve/workers/pool.h"

namespace strom::serve {

struct JobDelivery {
  Result<WorkerFrame> frame;
  std::string trailer = {};
};

struct JobInput {
  QueryInterface interface = QueryInterface::kHttp;
  std::string principal;
  Millis time_limit{0};
  bool may_write = false;
  std::string frame;             // The request is kept until a worker has accepted it.
  std::string spare_frame = {};  // The request for a spare worker, if the statement is light.
  std::shared_ptr<rpc::Activity> activity = nullptr;  // It is kept until the job has finished.
};

class WorkerJob {
 public:
  using Reader = std::move_only_function<void(JobDelivery)>;

  WorkerJob(async::EventLoop& loop, SpoolSpace& space, JobInput given)
      : input(std::move(given)), changed(loop), backlog(space) {}

  // Calls `reader` once, as soon as there is a frame or the outcome.
  void read(Reader reader);
  void push(WorkerFrame frame);
  // Only the first outcome counts.
  void finish(Status outcome, std::string trailer = {});
  // Discards the unread frames, and replaces the outcome unless the reader has had it.
  void fail(Error error);
  void cancel();
  void set_queued(bool is_queued) const;

  // When the reader last took a frame, or the first one arrived.
  async::Instant last_read() const { return last_read_; }

  JobInput input;
  std::optional<Status> admission;  // It is set when the job leaves the queue.
  async::StopSource stop;
  async::WaitList changed;  // The job was admitted or read, or another job has begun to wait.
  Backlog backlog;
  bool is_on_trial = false;  // A spare worker runs it, and the reader gets no frame meanwhile.
  int64_t started_ms = 0;

 private:
  void deliver();

  Reader reader_;
  std::optional<Status> outcome_;
  std::string trailer_;
  bool ended_ = false;  // The reader has had the outcome.
  async::Instant last_read_;
};

}  // namespace strom::serve
