#include "serve/workers/pool.h"

#include <future>
#include <mutex>

#include "async/asio_loop.h"
#include "async/completion.h"
#include "async/run_blocking.h"
#include "process/executable.h"
#include "rpc/login_properties.h"
#include "serve/workers/scheduler.h"

namespace strom::serve {

namespace {

constexpr Millis kQueryCancellationPoll{20};
constexpr int64_t kSpareWorkerBytes = int64_t{64} << 20;  // for each of the two limits

Result<std::string> worker_request_frame(const WorkerRequest& request, std::string_view parameters) {
  std::string payload = request.to_json();
  if (payload.size() > kMaxWorkerRequestBytes) {
    return make_error(kQueryInvalid, "the query takes {} bytes, more than the limit of {}", payload.size(),
                      kMaxWorkerRequestBytes);
  }
  if (request.parameter_bytes > kMaxWorkerParameterBytes) {
    return make_error(kQueryInvalid, "the parameters take {} bytes, more than the limit of {}",
                      request.parameter_bytes, kMaxWorkerParameterBytes);
  }
  payload += parameters;
  std::string frame;
  append_worker_frame(frame, WorkerFrame::Kind::kRequest, payload);
  return frame;
}

std::string spare_worker_frame(WorkerRequest request, std::string_view parameters) {
  request.memory_limit_bytes = std::min(request.memory_limit_bytes, kSpareWorkerBytes);
  request.scan_memory_bytes = std::min(request.scan_memory_bytes, kSpareWorkerBytes);
  Result<std::string> frame = worker_request_frame(request, parameters);
  return frame.ok() ? *std::move(frame) : std::string();
}

std::shared_ptr<rpc::Activity> list_http_job(rpc::Activities& activities, async::EventLoop& loop,
                                             const std::weak_ptr<WorkerJob>& job, WorkerRequest request,
                                             std::string client) {
  const auto cancel = [&loop, job](int32_t, bool) {
    loop.post([job] {
      if (const std::shared_ptr<WorkerJob> alive = job.lock()) alive->cancel();
    });
  };
  std::shared_ptr<rpc::Activity> activity = activities.add({.user = rpc::take_login(request.options).act_as,
                                                            .interface = "http",
                                                            .database = std::move(request.database),
                                                            .client = std::move(client)},
                                                           cancel);
  activity->begin_statement(request.sql);
  return activity;
}

}  // namespace

WorkerPoolOptions WorkerPoolOptions::of(const Options& options, uint64_t memory_bytes,
                                        const MetricRegistry& metrics,
                                        std::shared_ptr<rpc::Activities> activities) {
  return {.executable = [configured = options.get(
                             option::kLakeExecutable)] { return process::find_strom_lake(configured); },
          .workers = process::query_worker_count(memory_bytes, options),
          .idle_workers = process::idle_query_worker_count(memory_bytes, options),
          .http_workers = static_cast<size_t>(options.get(option::kHttpSqlMaxConcurrent)),
          .memory = process::query_worker_memory(memory_bytes, options),
          .queue_size = static_cast<size_t>(options.get(option::kSqlQueueSize)),
          .queue_timeout = options.get(option::kSqlQueueTimeout),
          .idle_timeout = options.get(option::kSqlWorkerIdleTimeout),
          .spool_bytes = static_cast<size_t>(options.get(option::kSqlSpoolSize).bytes),
          .spill_bytes = options.get(option::kSqlSpillSize).bytes,
          .remedy =
              "strom.sql.queue.size, strom.sql.queue.timeout, strom.sql.max-workers or "
              "strom.http.sql.max-concurrent",
          .metrics = WorkerMetrics(metrics.scope("strom_sql")),
          .activities = std::move(activities)};
}

WorkerQuery::WorkerQuery(WorkerScheduler& scheduler, std::shared_ptr<WorkerJob> job)
    : scheduler_(&scheduler), job_(std::move(job)) {}

WorkerQuery& WorkerQuery::operator=(WorkerQuery&& other) noexcept {
  WorkerQuery previous(std::move(other));
  std::swap(scheduler_, previous.scheduler_);
  std::swap(job_, previous.job_);
  std::swap(trailer_, previous.trailer_);
  return *this;
}

// The job is destroyed on the pool's loop.
WorkerQuery::~WorkerQuery() {
  if (job_ != nullptr) scheduler_->loop().post([job = std::move(job_)] { job->fail(cancellation_error()); });
}

void WorkerQuery::cancel() {
  scheduler_->loop().post([job = job_] { job->cancel(); });
}

async::Task<Result<WorkerFrame>> WorkerQuery::next(async::EventLoop& loop, async::Deadline deadline) {
  async::StopCallback on_stop;
  async::TimerId timer = async::kNoTimer;
  if (deadline.stopped() || deadline.passed(loop)) {
    cancel();
  } else {
    if (deadline.stop != nullptr)
      on_stop.arm(deadline.stop, [](void* self) { static_cast<WorkerQuery*>(self)->cancel(); }, this);
    if (deadline.at != async::Instant::never()) timer = loop.schedule(deadline.at, [this] { cancel(); });
  }
  const auto delivered = std::make_shared<async::Completion<JobDelivery>>(loop);
  scheduler_->loop().post([job = job_, delivered] {
    job->read([delivered](JobDelivery delivery) { delivered->set(std::move(delivery)); });
  });
  JobDelivery delivery = co_await delivered->get();
  if (timer != async::kNoTimer) loop.cancel(timer);
  trailer_ = std::move(delivery.trailer);
  co_return std::move(delivery.frame);
}

Result<WorkerFrame> WorkerQuery::next_blocking(const std::function<bool()>& cancelled) {
  const auto promise = std::make_shared<std::promise<JobDelivery>>();
  std::future<JobDelivery> delivered = promise->get_future();
  if (cancelled()) cancel();
  scheduler_->loop().post([job = job_, promise] {
    job->read([promise](JobDelivery delivery) { promise->set_value(std::move(delivery)); });
  });
  while (delivered.wait_for(kQueryCancellationPoll) != std::future_status::ready) {
    if (cancelled()) cancel();
  }
  JobDelivery delivery = delivered.get();
  trailer_ = std::move(delivery.trailer);
  return std::move(delivery.frame);
}

struct WorkerPool::State {
  explicit State(WorkerPoolOptions given) : options(std::move(given)) {}

  const WorkerPoolOptions options;
  SystemClock clock;
  std::once_flag started;
  std::unique_ptr<async::AsioLoop> loop;
  std::unique_ptr<WorkerScheduler> scheduler;
};

WorkerPool::WorkerPool(WorkerPoolOptions options) : state_(std::make_unique<State>(std::move(options))) {}

WorkerPool::~WorkerPool() {
  if (state_->loop == nullptr) return;
  async::run_blocking(*state_->loop, [this] { return state_->scheduler->stop(); });
  state_->loop.reset();
}

const WorkerPoolOptions& WorkerPool::options() const { return state_->options; }

WorkerQuery WorkerPool::submit(QueryInterface interface, WorkerRequest request, SubmitOptions how) {
  const std::string_view parameters = how.parameters;
  std::call_once(state_->started, [this] {
    state_->loop = std::make_unique<async::AsioLoop>(state_->clock, "strom-queries");
    state_->scheduler = std::make_unique<WorkerScheduler>(*state_->loop, state_->options);
  });
  request.memory_limit_bytes = state_->options.memory.operator_bytes;
  request.scan_memory_bytes = state_->options.memory.scan_bytes;
  request.spill_bytes = state_->options.spill_bytes;
  request.parameter_bytes = std::ssize(parameters);
  request.time_limit = std::clamp(request.time_limit, Millis(1), kMaxWorkerTime);
  Result<std::string> frame = worker_request_frame(request, parameters);
  const Status valid = frame.ok() ? Status() : Status(frame.error());
  WorkerScheduler& scheduler = *state_->scheduler;
  WorkerScheduler::Job job = scheduler.make_job(
      {.interface = interface,
       .principal = request.principal(),
       .time_limit = request.time_limit,
       .may_write = request.write && request.action != WorkerRequest::Action::kDescribe,
       .frame = frame.ok() ? *std::move(frame) : std::string(),
       .spare_frame = how.is_light ? spare_worker_frame(request, parameters) : std::string(),
       .activity = std::move(how.session)});
  if (const auto& activities = state_->options.activities; activities && interface == QueryInterface::kHttp) {
    job->input.activity =
        list_http_job(*activities, scheduler.loop(), job, std::move(request), std::move(how.client));
  }
  scheduler.loop().post([&scheduler, job, valid] {
    if (valid.ok()) {
      scheduler.start(job);
    } else {
      job->finish(valid);
    }
  });
  return {scheduler, std::move(job)};
}

}  // namespace strom::serve
