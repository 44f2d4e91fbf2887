#include "serve/workers/scheduler.h"

namespace strom::serve {

namespace {

constexpr Millis kIdleWorkerCheck{1'000};

bool is_http_job(const WorkerScheduler::Job& job) { return job->input.interface == QueryInterface::kHttp; }

}  // namespace

async::Task<void> WorkerScheduler::stop() {
  co_await scope_.stop();
  idle_.clear();
}

async::Task<void> WorkerScheduler::serve(Job job) {
  if (Status admitted = co_await wait_in_queue(job); !admitted.ok()) {
    job->finish(std::move(admitted));
    co_return;
  }
  Exchange done = co_await run(*job);
  std::erase(running_, job);
  job->finish(std::move(done.outcome), std::move(done.trailer));
  admit_jobs();
}

async::Task<Status> WorkerScheduler::wait_in_queue(Job job) {
  const std::string lane = fmt::format("{} {}", static_cast<int>(job->input.interface), job->input.principal);
  queue_.push(lane, job);
  admit_jobs();
  if (queue_.size() > options_.queue_size) {
    const Job refused = queue_.shed(lane);
    refused->admission = make_error(
        kQueryBusy, "the limit of {} running and {} waiting queries is reached; retry later or raise {}",
        running_.size(), options_.queue_size, options_.remedy);
    refused->changed.notify_all();
  }
  if (!job->admission) {
    for (const Job& running : running_) running->changed.notify_all();
  }
  const auto deadline = async::Deadline::after(loop_, options_.queue_timeout, &job->stop);
  while (!job->admission && !deadline.stopped() && !deadline.passed(loop_))
    co_await job->changed.wait(deadline);
  if (job->admission) co_return *job->admission;
  queue_.erase(job);
  if (deadline.stopped()) co_return cancellation_error();
  co_return make_error(kQueryBusy, "timed out waiting for one of {} running queries; retry or raise {}",
                       running_.size(), options_.remedy);
}

void WorkerScheduler::admit_jobs() {
  while (running_.size() < options_.workers) {
    const bool http_is_full =
        static_cast<size_t>(std::ranges::count_if(running_, is_http_job)) >= options_.http_workers;
    std::optional<Job> next = queue_.pop([&](const Job& job) { return !http_is_full || !is_http_job(job); });
    if (!next) return;
    (*next)->admission = Status();
    (*next)->changed.notify_all();
    running_.push_back(*std::move(next));
  }
}

// While a place is free, only HTTP's own limit makes jobs wait.
bool WorkerScheduler::delays_others(const WorkerJob& job) const {
  return !queue_.empty() &&
         (running_.size() >= options_.workers || job.input.interface == QueryInterface::kHttp);
}

async::Task<WorkerScheduler::Exchange> WorkerScheduler::run(WorkerJob& job) {
  while (!job.stop.stop_requested()) {
    const auto executable = options_.executable();
    if (!executable.ok()) co_return Exchange{.outcome = Error{kQueryWorkerDied, executable.error().message}};
    WorkerIdentity identity = WorkerIdentity::of(job.input.principal, *executable);
    std::unique_ptr<WorkerProcess> worker = take_idle(identity);
    const bool reused = worker != nullptr;
    ++busy_workers_;
    if (!reused) {
      co_await make_room();
      auto started = WorkerProcess::start(loop_, std::move(identity), options_.low_priority);
      if (!started.ok()) {
        --busy_workers_;
        co_return Exchange{.outcome = started.error()};
      }
      worker = *std::move(started);
    }
    Exchange done = co_await exchange(job, *worker);
    --busy_workers_;
    if (done.complete) {
      keep_idle(std::move(worker));
      co_return done;
    }
    if (!done.lost) co_return done;
    // A worker may exit at any time between two requests, and has then done nothing.
    if (reused && !done.accepted) continue;
    Error failure = worker->failure();
    if (failure.code == kQueryWorkerDied && job.input.may_write && done.accepted)
      failure.message += "; if the statement writes, some of its changes may have been made";
    co_return Exchange{.outcome = std::move(failure)};
  }
  co_return Exchange{.outcome = cancellation_error()};
}

std::unique_ptr<WorkerProcess> WorkerScheduler::take_idle(const WorkerIdentity& identity) {
  const auto found = std::ranges::find_if(idle_, [&](const Idle& idle) {
    return idle.worker->identity() == identity && idle.worker->is_usable();
  });
  if (found == idle_.end()) return nullptr;
  std::unique_ptr<WorkerProcess> worker = std::move(found->worker);
  idle_.erase(found);
  return worker;
}

async::Task<void> WorkerScheduler::make_room() {
  while (!idle_.empty() && busy_workers_ + idle_.size() > options_.workers) {
    auto chosen = std::ranges::find_if(idle_, [](const Idle& idle) { return !idle.worker->is_usable(); });
    if (chosen == idle_.end()) chosen = std::prev(idle_.end());
    const std::unique_ptr<WorkerProcess> evicted = std::move(chosen->worker);
    idle_.erase(chosen);
    co_await evicted->stop();
  }
}

void WorkerScheduler::keep_idle(std::unique_ptr<WorkerProcess> worker) {
  idle_.push_front({std::move(worker), loop_.now()});
  if (!std::exchange(expiring_, true)) scope_.spawn(expire_idle());
}

// An idle worker is small, so the loop may wait for its end.
async::Task<void> WorkerScheduler::expire_idle() {
  while (!idle_.empty() && !scope_.stopping()) {
    co_await async::sleep_for(loop_, std::min(kIdleWorkerCheck, options_.idle_timeout),
                              &scope_.stop_source());
    std::erase_if(idle_, [&](const Idle& idle) {
      return loop_.now() - idle.since >= options_.idle_timeout || !idle.worker->is_usable();
    });
  }
  expiring_ = false;
}

}  // namespace strom::serve
