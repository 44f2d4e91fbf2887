// WorkerPool: reused `strom-lake query` processes, and the queue of the statements that wait for one. A
// worker serves one user, and keeps nothing of a statement but caches that cannot change a result. All
// interfaces of a process share one pool. Any thread and any operating-system loop: the pool has a thread of
// its own, which starts with the first statement. The process must ignore SIGPIPE. Design:
// docs/decisions/0099-query-workers.md.
//
//     WorkerQuery query = pool.submit(interface, request, {.parameters = parameters});
//     while (true) {
//       const WorkerFrame frame = STROM_CO_TRY(co_await query.next(loop, deadline));
//       if (frame.kind == WorkerFrame::Kind::kEnd) break;
//       ...
//     }
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "async/deadline.h"
#include "async/task.h"
#include "base/options.h"
#include "process/memory_shares.h"
#include "rpc/activities.h"
#include "serve/workers/errors.h"
#include "serve/workers/frames.h"
#include "serve/workers/metrics.h"
#include "serve/workers/request.h"

namespace strom::serve {

enum class QueryInterface : uint8_t { kHttp, kPostgres, kFlight };

struct WorkerPoolOptions {
  // Returns the path of strom-lake. It is called for each statement, on the pool's thread.
  std::function<Result<std::string>()> executable;
  size_t workers = 2;
  size_t idle_workers = 2;
  size_t http_workers = 2;           // How many of them kHttp may use at a time.
  process::QueryMemory memory = {};  // of each worker
  size_t queue_size = 256;
  Millis queue_timeout{60'000};
  Millis idle_timeout{60'000};
  // While statements wait, the unread results of slow clients go to temporary files, up to this size in all.
  size_t spool_bytes = size_t{1} << 30;
  // If the files are full too, a client that reads nothing for this long loses its worker.
  Millis stall_timeout{5'000};
  int64_t spill_bytes = 0;  // of each worker
  std::string remedy = {};  // What the error of a full queue recommends besides a retry.
  WorkerMetrics metrics = {};
  std::shared_ptr<rpc::Activities> activities = nullptr;  // It lists the statements of kHttp.

  // The pool of a server that may use `memory_bytes`.
  static WorkerPoolOptions of(const Options& options, uint64_t memory_bytes, const MetricRegistry& metrics,
                              std::shared_ptr<rpc::Activities> activities);
};

struct SubmitOptions {
  // These are bytes that only the request's format reads, at most kMaxWorkerParameterBytes.
  std::string_view parameters = {};
  std::string client = {};                           // The address that an operator sees.
  std::shared_ptr<rpc::Activity> session = nullptr;  // It shows when the statement waits.
  // The statement only reads, and is probably quick. While all workers are busy, a spare one tries it with
  // little time and memory. If that is not enough, it waits like the others.
  bool is_light = false;
};

class WorkerJob;
class WorkerScheduler;

// One submitted statement. Destroying it cancels the statement without waiting. One caller at a time, except
// for cancel(); the pool outlives it.
class WorkerQuery {
 public:
  WorkerQuery(WorkerQuery&&) noexcept = default;
  WorkerQuery& operator=(WorkerQuery&& other) noexcept;
  ~WorkerQuery();

  // Returns the next kHead, kData or kWarning frame, and at last kEnd: only that proves the result complete.
  // The first call also waits in the queue. The worker pauses while the caller does not ask, so a caller may
  // keep a query open as long as it likes: see `spool_bytes`. An error has a code of errors.h, and comes
  // after the frames that preceded it. After kEnd or an error, the same is returned again.
  //
  // When the deadline passes or is stopped, the statement is cancelled as by cancel(). The deadline needs no
  // time, because the queue's timeout and the request's time limit bound the wait.
  async::Task<Result<WorkerFrame>> next(async::EventLoop& loop, async::Deadline deadline);
  // The same for a thread that is no event loop. `cancelled` is polled.
  Result<WorkerFrame> next_blocking(const std::function<bool()>& cancelled);

  // Leaves the queue or kills the worker; next() then fails with kQueryInterrupted at once. A write gets up
  // to kWorkerWriteGrace instead, and next() returns its true outcome. Any thread.
  void cancel();

  // What the format has set with WorkerOutput::set_trailer(), once next() has returned kEnd or an error. It
  // is empty if a limit or the pool ended the statement.
  const std::string& trailer() const { return trailer_; }

 private:
  friend class WorkerPool;
  WorkerQuery(WorkerScheduler& scheduler, std::shared_ptr<WorkerJob> job);

  WorkerScheduler* scheduler_;
  std::shared_ptr<WorkerJob> job_;
  std::string trailer_;
};

class WorkerPool {
 public:
  explicit WorkerPool(WorkerPoolOptions options);
  WorkerPool(const WorkerPool&) = delete;
  // Ends the workers. Call it on a thread that is no event loop.
  ~WorkerPool();

  // Queues the statement, and returns at once; next() reports every error. Users and interfaces take turns.
  WorkerQuery submit(QueryInterface interface, WorkerRequest request, SubmitOptions how = {});

  const WorkerPoolOptions& options() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace strom::serve
