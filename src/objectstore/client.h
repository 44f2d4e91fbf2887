// Client: adds timeouts, hedging, retries with exponential backoff, a bound on concurrent requests and
// cancellation to a Transport. Background requests have a lower bound, which shrinks while the store
// throttles or times out. Any loop.
#pragma once

#include <atomic>
#include <list>
#include <memory>
#include <mutex>

#include "async/runtime.h"
#include "fs/adaptive_limit.h"
#include "objectstore/config.h"

namespace strom::objectstore {

class Client {
 public:
  // `runtime` and `config` outlive it.
  Client(async::Runtime& runtime, const Config& config, std::shared_ptr<Transport> transport)
      : runtime_(runtime),
        config_(config),
        transport_(std::move(transport)),
        requests_(config.max_connections),
        background_(config.max_background_requests()) {}

  // The first response that is not worth retrying, whatever its status. The request may reach the store
  // several times. Errors: transient if the attempts or the deadline ran out, kStorage if it was cancelled.
  async::Task<Result<Response>> send(async::EventLoop& loop, Request request, async::Deadline deadline);
  async::Task<Result<Credentials>> find_credentials(async::EventLoop& loop, async::Deadline deadline);
  // Until then, requests to the store fail at once with `outage`.
  void fail_fast(Error outage, async::Instant until);
  // Cancels the running and all later calls. Any thread.
  void shutdown();
  // False while the store fails the startup check.
  bool verified() const { return verified_; }
  void set_verified(bool verified) { verified_ = verified; }

 private:
  template <class T>
  using PendingResult = std::shared_ptr<fs::Pending<Result<T>>>;
  // Nothing at the deadline.
  template <class T>
  async::Task<std::optional<Result<T>>> wait(PendingResult<T> pending, async::Deadline deadline);
  async::Task<std::optional<Result<Response>>> attempt(async::EventLoop& loop, const Request& request,
                                                       async::Deadline deadline);
  struct Permits {
    fs::Semaphore::Permit background = nullptr;
    fs::Semaphore::Permit request = nullptr;
  };
  // Gives up the permits that it holds, and waits for new ones. False at the deadline.
  async::Task<bool> acquire(async::EventLoop& loop, bool background, Permits& permits,
                            async::Deadline deadline);
  Status admit(const Request& request, async::Instant now);
  Error give_up(const Request& request, std::string_view reason, bool responded, async::Instant now);

  async::Runtime& runtime_;
  const Config& config_;
  const std::shared_ptr<Transport> transport_;
  fs::Semaphore requests_;
  fs::AdaptiveLimit background_;
  std::atomic<size_t> hedges_ = 0;

  std::mutex mutex_;
  bool shut_down_ = false;
  std::list<std::function<void()>> interrupts_;  // one per wait
  // After S3 has not responded, requests fail at once for a moment, so that a queue of them does not time out
  // one by one.
  async::Instant fail_fast_until_;
  Error outage_;
  std::atomic<bool> verified_ = true;
};

}  // namespace strom::objectstore
