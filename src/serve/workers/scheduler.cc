#include "serve/workers/scheduler.h"

namespace strom::serve {

namespace {

constexpr Millis kIdleWorkerCheck{1'000};
constexpr size_t kSpareWorkers = 2;
constexpr Millis kTrialTime{4'000};

bool is_http_job(const WorkerScheduler::Job& job) { return job->input.interface == QueryInterface::kHttp; }

}  // namespace

async::Task<void> WorkerScheduler::stop() {
  co_await scope_.stop();
  idle_.clear();
}

async::Task<void> WorkerScheduler::serve(Job job) {
  const auto deadline = async::Deadline::after(loop_, options_.queue_timeout, &job->stop);
  if (!job->input.spare_frame.empty()) {
    if (std::optional<Exchange> done = co_await try_in_spare_worker(*job, deadline))
      co_return finish(*job, *std::move(done));
  }
  if (Status admitted = co_await wait_in_queue(job, deadline); !admitted.ok())
    co_return finish(*job, {.outcome = std::move(admitted)});
  job->set_queued(false);
  Exchange done = co_await run(*job);
  std::erase(running_, job);
  admit_jobs();
  place_freed_.notify_all();
  finish(*job, std::move(done));
}

void WorkerScheduler::finish(WorkerJob& job, Exchange done) {
  if (done.outcome.code() == kQueryBusy) options_.metrics.refused.add();
  if (done.outcome.code() == kQueryInterrupted) options_.metrics.cancelled.add();
  update_metrics();
  job.finish(std::move(done.outcome), std::move(done.trailer));
}

void WorkerScheduler::update_metrics() const {
  const WorkerMetrics& metrics = options_.metrics;
  metrics.running.set(static_cast<double>(running_.size() + users_on_trial_.size()));
  metrics.queued.set(static_cast<double>(queue_.size() + awaiting_trial_));
  metrics.oldest_start.set(running_.empty() ? 0 : static_cast<double>(running_.front()->started_ms) / 1000);
  metrics.idle_workers.set(static_cast<double>(idle_.size()));
}

// A user has one spare worker at a time, so that the other stays free.
async::Task<std::optional<WorkerScheduler::Exchange>> WorkerScheduler::try_in_spare_worker(
    WorkerJob& job, async::Deadline deadline) {
  JobInput& input = job.input;
  deadline = deadline.earlier(loop_.now() + kTrialTime);  // Meanwhile, the job has no place in the queue.
  while (true) {
    if (running_.size() < options_.workers) co_return std::nullopt;
    if (users_on_trial_.size() < kSpareWorkers && users_on_trial_.insert(input.principal).second) break;
    if (awaiting_trial_ >= options_.queue_size || deadline.stopped() || deadline.passed(loop_))
      co_return std::nullopt;
    ++awaiting_trial_;
    job.set_queued(true);
    update_metrics();
    co_await place_freed_.wait(deadline);
    --awaiting_trial_;
  }
  job.set_queued(false);
  update_metrics();
  std::string frame = std::exchange(input.frame, std::move(input.spare_frame));
  const Millis time_limit = std::exchange(input.time_limit, std::min(input.time_limit, kTrialTime));
  job.is_on_trial = true;
  Exchange done = co_await run(job);
  job.is_on_trial = false;
  users_on_trial_.erase(input.principal);
  place_freed_.notify_all();
  if (job.stop.stop_requested() || (done.complete && done.outcome.code() != kQueryOutOfMemory))
    co_return done;
  job.backlog.clear();
  input.frame = std::move(frame);
  input.time_limit = time_limit;
  co_return std::nullopt;
}

async::Task<Status> WorkerScheduler::wait_in_queue(Job job, async::Deadline deadline) {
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
  update_metrics();
  if (!job->admission) {
    job->set_queued(true);
    for (const Job& running : running_) running->changed.notify_all();
  }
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
    (*next)->started_ms = clock_.wall_ms();
    (*next)->changed.notify_all();
    running_.push_back(*std::move(next));
  }
}

// While a place is free, only HTTP's own limit makes jobs wait.
bool WorkerScheduler::delays_others(const WorkerJob& job) const {
  if (job.is_on_trial) return true;
  return !queue_.empty() &&
         (running_.size() >= options_.workers || job.input.interface == QueryInterface::kHttp);
}

async::Task<WorkerScheduler::Exchange> WorkerScheduler::run(WorkerJob& job) {
  while (!job.stop.stop_requested()) {
    const auto executable = options_.executable();
    if (!executable.ok()) co_return Exchange{.outcome = Error{kQueryWorkerDied, executable.error().message}};
    // A worker keeps the memory limits of its first request.
    WorkerIdentity identity =
        WorkerIdentity::of(job.input.principal + (job.is_on_trial ? " spare" : ""), *executable);
    std::unique_ptr<WorkerProcess> worker = take_idle(identity);
    const bool reused = worker != nullptr;
    if (!reused) {
      auto started = WorkerProcess::start(loop_, std::move(identity));
      if (!started.ok()) co_return Exchange{.outcome = started.error()};
      worker = *std::move(started);
      options_.metrics.started_workers.add();
    }
    update_metrics();
    Exchange done = co_await exchange(job, *worker);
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

// An idle worker is small, so the loop may wait for its end.
void WorkerScheduler::keep_idle(std::unique_ptr<WorkerProcess> worker) {
  if (idle_.size() >= options_.idle_workers)
    std::erase_if(idle_, [](const Idle& idle) { return !idle.worker->is_usable(); });
  idle_.push_front({std::move(worker), loop_.now()});
  if (idle_.size() > options_.idle_workers) idle_.pop_back();
  if (!std::exchange(expiring_, true)) scope_.spawn(expire_idle());
}

async::Task<void> WorkerScheduler::expire_idle() {
  while (!idle_.empty() && !scope_.stopping()) {
    co_await async::sleep_for(loop_, std::min(kIdleWorkerCheck, options_.idle_timeout),
                              &scope_.stop_source());
    std::erase_if(idle_, [&](const Idle& idle) {
      return loop_.now() - idle.since >= options_.idle_timeout || !idle.worker->is_usable();
    });
    update_metrics();
  }
  expiring_ = false;
}

}  // namespace strom::serve
