// Slots: bounds how many requests do a kind of work at once. Lives on: the registry's loop.
#pragma once

#include <memory>
#include <set>
#include <string>

#include "async/task.h"
#include "async/wait_list.h"
#include "base/result.h"

namespace strom::http::schemas {

class Slots {
 public:
  // It is free again when its last copy is destroyed.
  using Slot = std::shared_ptr<void>;

  // Each key has `count` slots.
  Slots(async::EventLoop& loop, size_t count) : count_(count), freed_(loop) {}

  // Fails with kRequestTimeOut.
  async::Task<Result<Slot>> take(async::Deadline deadline, std::string key = {}) {
    while (taken_.count(key) >= count_) {
      if (co_await freed_.wait(deadline) != async::WaitResult::kReady)
        co_return Error{ErrorCode::kRequestTimeOut, "timed out waiting for other requests; retry later"};
    }
    co_return Slot(nullptr, [this, entry = taken_.insert(std::move(key))](void*) {
      taken_.erase(entry);
      freed_.notify_all();
    });
  }

 private:
  const size_t count_;
  std::multiset<std::string> taken_;
  async::WaitList freed_;
};

}  // namespace strom::http::schemas
