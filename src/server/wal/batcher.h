// Batcher: serves the requests of many tasks with few calls. One call runs at a time, and the next takes
// all requests that have arrived meanwhile. Lives on: one loop.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "async/turns.h"

namespace strom::server {

template <class Request, class Response>
class Batcher {
 public:
  // It returns a response for each request, in their order.
  using Call = std::function<async::Task<std::vector<Response>>(std::vector<Request>)>;

  // A call waits until no request has arrived for `linger`, but at most for ten times that.
  Batcher(async::EventLoop& loop, async::Duration linger, Call call)
      : loop_(loop), linger_(linger), call_(std::move(call)), turns_(loop) {}

  async::Task<Response> submit(Request request) {
    std::optional<Response> response;
    requests_.push_back(std::move(request));
    responses_.push_back(&response);
    const auto turn = co_await turns_.next();
    if (!response) co_await serve();
    co_return *std::move(response);
  }

 private:
  async::Task<void> serve() {
    constexpr int kMaxPauses = 10;
    size_t seen = 0;
    for (int i = 0; i < kMaxPauses && std::exchange(seen, requests_.size()) < requests_.size(); ++i)
      co_await async::sleep_for(loop_, linger_);
    const auto targets = std::exchange(responses_, {});
    std::vector<Response> responses = co_await call_(std::exchange(requests_, {}));
    STROM_CHECK(responses.size() == targets.size(), "{} requests got {} responses", targets.size(),
                responses.size());
    for (size_t i = 0; i < targets.size(); ++i) targets[i]->emplace(std::move(responses[i]));
  }

  async::EventLoop& loop_;
  const async::Duration linger_;
  const Call call_;
  std::vector<Request> requests_;
  std::vector<std::optional<Response>*> responses_;
  async::Turns turns_;
};

}  // namespace strom::server
