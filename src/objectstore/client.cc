#include "objectstore/client.h"

#include "async/backoff.h"
#include "objectstore/hedge.h"
#include "objectstore/responses.h"

namespace strom::objectstore {

using async::Deadline;
using async::EventLoop;
using async::Task;

namespace {

constexpr int kMaxAttempts = 8;
constexpr int kMaxTimeouts = 2;
constexpr async::Duration kFailFastTime = std::chrono::seconds(1);

Error shutting_down() { return make_error(ErrorCode::kStorage, "the server is shutting down"); }

// CompleteMultipartUpload sends its status before it knows the outcome.
bool failed_after_status(const Request& request, const Response& response) {
  return request.method == "POST" && request.target.contains("?uploadId=") && response.succeeded() &&
         as_text(response.body).contains("<Error>");
}

// SlowDown has the status 503.
bool is_throttled(const Response& response) { return response.status == 503 || response.status == 429; }

}  // namespace

template <class T>
Task<std::optional<Result<T>>> Client::wait(PendingResult<T> pending, Deadline deadline) {
  decltype(interrupts_)::iterator interrupt;
  {
    const std::scoped_lock lock(mutex_);
    interrupt = interrupts_.insert(interrupts_.end(), [pending] { pending->set(shutting_down()); });
    if (shut_down_) (*interrupt)();
  }
  auto result = co_await pending->wait(deadline);
  const std::scoped_lock lock(mutex_);
  interrupts_.erase(interrupt);
  co_return result;
}

void Client::shutdown() {
  const std::scoped_lock lock(mutex_);
  shut_down_ = true;
  for (const auto& interrupt : interrupts_) interrupt();
}

Status Client::admit(const Request& request, async::Instant now) {
  const std::scoped_lock lock(mutex_);
  if (request.is_cleanup) return {};
  if (shut_down_) return shutting_down();
  if (request.service == "s3" && now < fail_fast_until_) return outage_;
  return {};
}

Error Client::give_up(const Request& request, std::string_view reason, bool responded, async::Instant now) {
  Error error =
      make_error(ErrorCode::kRequestTimeOut, "{} is unavailable: {}", request.endpoint.url(), reason);
  if (!responded && request.service == "s3") fail_fast(error, now + kFailFastTime);
  return error;
}

void Client::fail_fast(Error outage, async::Instant until) {
  const std::scoped_lock lock(mutex_);
  outage_ = std::move(outage);
  fail_fast_until_ = until;
}

Task<std::optional<Result<Response>>> Client::attempt(EventLoop& loop, const Request& request,
                                                      Deadline deadline) {
  auto pending = std::make_shared<fs::Pending<Result<Response>>>(loop);
  const auto done = [pending](Result<Response> response) { pending->set(std::move(response)); };
  const uint64_t epoch = background_.epoch();
  const Transport::Cancel cancel = transport_->send(request, done);
  const Hedge hedge(loop, *transport_, hedges_, request, done);
  const Deadline timeout = deadline.earlier(loop.now() + config_.request_timeout);
  auto result = co_await (request.is_cleanup ? pending->wait(timeout) : wait<Response>(pending, timeout));
  const bool responded = result && result->ok();
  // On a slow link, concurrent parts may take longer than the timeout, although fewer would not.
  const bool timed_out = !result && request.background && !deadline.passed(loop) && !deadline.stopped();
  if (timed_out || (responded && request.service == "s3" && is_throttled(**result))) {
    background_.on_overload(epoch);
  } else if (responded && request.background && (*result)->status < 400) {
    background_.on_success();
  }
  if (!responded || hedge.was_sent()) {
    cancel();
  } else if (failed_after_status(request, **result)) {
    (*result)->status = 400;
  }
  co_return result;
}

Task<bool> Client::acquire(EventLoop& loop, bool background, Permits& permits, Deadline deadline) {
  permits = {};
  if (background) {
    permits.background = co_await background_.acquire(loop, deadline);
    if (permits.background == nullptr) co_return false;
  }
  permits.request = co_await requests_.acquire(loop, deadline);
  co_return permits.request != nullptr;
}

Task<Result<Response>> Client::send(EventLoop& loop, Request request, Deadline deadline) {
  // The permits are kept during backoff, which lowers the request rate when the store throttles.
  Permits permits;
  async::Backoff backoff({});
  std::string reason = "timed out";
  int timeouts = 0;
  for (int attempts = 1;; ++attempts) {
    if (attempts == 1 || (request.background && background_.is_exceeded())) {
      if (!co_await acquire(loop, request.background, permits, deadline))
        co_return fs::interrupted(request.endpoint.url(), deadline);
    }
    STROM_CO_TRY(admit(request, loop.now()));
    if (request.sign) request.sign(request);
    auto result = co_await attempt(loop, request, deadline);
    const bool responded = result && result->ok();
    if (responded && !should_retry(**result)) co_return *std::move(result);
    if (result) {
      reason = responded ? describe_failure(**result, config_.kind) : result->error().message;
    } else if (!deadline.passed(loop)) {
      reason =
          fmt::format("no response within {} ms (strom.s3.request-timeout)", config_.request_timeout.count());
      ++timeouts;
    }
    if (deadline.stopped()) co_return fs::interrupted(request.endpoint.url(), deadline);
    if (attempts == kMaxAttempts || timeouts == kMaxTimeouts)
      co_return give_up(request, reason, responded, loop.now());
    (void)co_await async::sleep_until(loop, deadline.earlier(loop.now() + backoff.next(runtime_.random())));
    if (deadline.stopped()) co_return fs::interrupted(request.endpoint.url(), deadline);
    // The caller's deadline may be short, and says nothing about an outage.
    if (deadline.passed(loop)) co_return give_up(request, reason, true, loop.now());
  }
}

Task<Result<Credentials>> Client::find_credentials(EventLoop& loop, Deadline deadline) {
  auto pending = std::make_shared<fs::Pending<Result<Credentials>>>(loop);
  runtime_.remote_pool().submit([transport = transport_, pending] {
    if (!pending->abandoned())
      transport->find_credentials([pending](Result<Credentials> found) { pending->set(std::move(found)); });
  });
  auto result = co_await wait<Credentials>(pending, deadline.earlier(loop.now() + config_.request_timeout));
  if (result) co_return *std::move(result);
  Error error = fs::interrupted("the AWS credential chain (s3.access-key is not set)", deadline);
  error.cause = Cause::kCredentials;
  co_return error;
}

}  // namespace strom::objectstore
