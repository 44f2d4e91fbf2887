// StoreActivity: counts a process's small requests to remote storage, so that it notices trouble without
// sending any of its own. Any loop, except where noted.
#pragma once

#include <atomic>
#include <cstdint>
#include <utility>

#include "async/task.h"

namespace strom::server {

class StoreActivity {
 public:
  template <class R>
  async::Task<R> count(async::Task<R> request) {
    ++open_;
    R result = co_await std::move(request);
    --open_;
    if (!result.ok()) has_failed_ = true;
    co_return result;
  }

  // Whether a request has failed since the previous call, or requests were open at both calls. One caller.
  bool take_trouble() {
    const bool is_open = open_ > 0;
    const bool was_open = std::exchange(was_open_, is_open);
    return has_failed_.exchange(false) || (was_open && is_open);
  }

 private:
  std::atomic<uint64_t> open_ = 0;
  std::atomic<bool> has_failed_ = false;
  bool was_open_ = false;
};

}  // namespace strom::server
