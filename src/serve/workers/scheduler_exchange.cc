// The part of WorkerScheduler that runs one job on one worker.
#include "base/quantity.h"
#include "serve/workers/scheduler.h"

namespace strom::serve {

namespace {

// A worker pauses when its client has this much to read in memory.
constexpr size_t kWorkerReadAheadBytes = size_t{256} << 10;
// A worker applies the time limit itself, because the error of a write then has the count.
constexpr Millis kWorkerHeadStart{1'000};
constexpr Millis kStoppedWriteTime = kWorkerWriteGrace + Millis(2'000);
// The output of a process ends shortly before its exit status is known.
constexpr Millis kWorkerExitTime{1'000};

}  // namespace

// Unless the exchange is complete, the worker has exited.
async::Task<WorkerScheduler::Exchange> WorkerScheduler::exchange(WorkerJob& job, WorkerProcess& worker) {
  const auto deadline = async::Deadline::after(loop_, job.input.time_limit + kWorkerHeadStart, &job.stop);
  Exchange state;
  co_await worker.send(job.input.frame, deadline);
  Status relayed = co_await relay(job, worker, deadline, state);
  if (relayed.ok()) {
    state.complete = true;
    co_return state;
  }
  if (relayed.code() != kQueryInterrupted) {
    co_await worker.stop(relayed.code() == kQueryWorkerDied ? kWorkerExitTime : Millis(0));
    state.lost = true;
    co_return state;
  }
  Error reason = deadline.stopped() ? cancellation_error() : time_limit_error(job.input.time_limit);
  if (job.input.may_write) {
    // The signal ends a worker at once unless it has begun to write.
    worker.terminate();
    relayed = co_await relay(job, worker, async::Deadline::after(loop_, kStoppedWriteTime), state);
    if (state.accepted) reason.message += "; if the statement writes, some of its changes may have been made";
  }
  co_await worker.stop();
  if (!relayed.ok()) state.outcome = worker.reported_error().value_or(std::move(reason));
  co_return state;
}

// Succeeds when the worker has sent kEnd. The errors are those of WorkerProcess::receive().
async::Task<Status> WorkerScheduler::relay(WorkerJob& job, WorkerProcess& worker, async::Deadline deadline,
                                           Exchange& state) {
  while (true) {
    co_await wait_for_reader(job, deadline);
    WorkerFrame frame = STROM_CO_TRY(co_await worker.receive(deadline));
    if (frame.kind == WorkerFrame::Kind::kRequest ||
        state.accepted == (frame.kind == WorkerFrame::Kind::kAccepted))
      co_return make_error(ErrorCode::kCorruptMessage, "the query process has sent an unexpected frame");
    if (frame.kind == WorkerFrame::Kind::kAccepted) {
      state.accepted = true;
      job.input.frame = std::string();
    } else if (frame.kind == WorkerFrame::Kind::kError) {
      state.outcome = parse_worker_error(frame.payload)
                          .value_or(Error{kQueryFailed, "the query failed without a reason"});
    } else if (frame.kind == WorkerFrame::Kind::kEnd) {
      state.trailer = std::move(frame.payload);
      co_return Status();
    } else {
      job.push(std::move(frame));
    }
  }
}

// Returns when the job has room for another frame, or has failed, or the deadline has ended.
async::Task<void> WorkerScheduler::wait_for_reader(WorkerJob& job, async::Deadline deadline) {
  while (job.backlog.memory_bytes() >= kWorkerReadAheadBytes && !deadline.stopped() &&
         !deadline.passed(loop_)) {
    const bool delays = delays_others(job);
    if (delays && job.backlog.spill()) co_return;
    if (!delays || job.is_on_trial) {
      co_await job.changed.wait(deadline);
      continue;
    }
    const async::Instant stalled_at = job.last_read() + options_.stall_timeout;
    if (loop_.now() < stalled_at) {
      co_await job.changed.wait(deadline.earlier(stalled_at));
      continue;
    }
    job.fail(make_error(kQueryInterrupted,
                        "the query was cancelled, because its client read nothing for {} while other queries "
                        "waited, and the rest of the result does not fit into a temporary file of {}; read "
                        "results without pauses, or select fewer rows",
                        format_duration(options_.stall_timeout),
                        format_memory_size(static_cast<int64_t>(options_.spool_bytes / 4))));
  }
}

}  // namespace strom::serve
