// WorkerScheduler: the inside of a WorkerPool. It admits jobs from the queue, gives each a worker of its
// user, and relays the worker's frames. Lives on: the pool's loop.
//
// Invariant: at most WorkerPoolOptions::workers jobs run, besides the light ones on trial in spare workers.
#pragma once

#include <list>
#include <set>
#include <vector>

#include "async/scope.h"
#include "serve/workers/fair_queue.h"
#include "serve/workers/job.h"
#include "serve/workers/worker_process.h"

namespace strom::serve {

class WorkerScheduler {
 public:
  using Job = std::shared_ptr<WorkerJob>;

  // `options` outlives the scheduler.
  WorkerScheduler(async::EventLoop& loop, const WorkerPoolOptions& options)
      : loop_(loop),
        options_(options),
        spool_{.total = options.spool_bytes},
        place_freed_(loop),
        scope_(loop) {}

  // These two may be called on any thread.
  async::EventLoop& loop() const { return loop_; }
  Job make_job(JobInput input) { return std::make_shared<WorkerJob>(loop_, spool_, std::move(input)); }

  void start(Job job) { scope_.spawn(serve(std::move(job))); }
  // Every job has been cancelled or has finished.
  async::Task<void> stop();

 private:
  struct Idle {
    std::unique_ptr<WorkerProcess> worker;
    async::Instant since;
  };
  // How one worker has dealt with a job.
  struct Exchange {
    Status outcome = {};
    std::string trailer = {};
    bool accepted = false;
    bool complete = false;  // The worker has sent its last frame.
    bool lost = false;      // The worker has exited by itself, or has broken the protocol.
  };

  async::Task<void> serve(Job job);
  // Returns nothing if the job needs an ordinary worker.
  async::Task<std::optional<Exchange>> try_in_spare_worker(WorkerJob& job, async::Deadline deadline);
  async::Task<Status> wait_in_queue(Job job, async::Deadline deadline);
  void finish(WorkerJob& job, Exchange done);
  void update_metrics() const;
  void admit_jobs();
  // Whether a waiting job could use the place of this running one.
  bool delays_others(const WorkerJob& job) const;

  async::Task<Exchange> run(WorkerJob& job);
  std::unique_ptr<WorkerProcess> take_idle(const WorkerIdentity& identity);
  void keep_idle(std::unique_ptr<WorkerProcess> worker);
  async::Task<void> expire_idle();

  // scheduler_exchange.cc has these.
  async::Task<Exchange> exchange(WorkerJob& job, WorkerProcess& worker);
  async::Task<Status> relay(WorkerJob& job, WorkerProcess& worker, async::Deadline deadline, Exchange& state);
  async::Task<void> wait_for_reader(WorkerJob& job, async::Deadline deadline);

  async::EventLoop& loop_;
  const WorkerPoolOptions& options_;
  SpoolSpace spool_;
  FairQueue<Job> queue_;
  std::vector<Job> running_;
  std::list<Idle> idle_;  // The most recently used is first.
  std::set<std::string> users_on_trial_;
  size_t awaiting_trial_ = 0;
  async::WaitList place_freed_;
  SystemClock clock_;
  bool expiring_ = false;
  async::TaskScope scope_;
};

}  // namespace strom::serve
