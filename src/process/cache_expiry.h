// CacheExpiry: a thread that deletes a cache's expired files at once, and then for as long as it lives.
#pragma once

#include <future>

#include "async/thread_worker.h"
#include "process/cache_directory.h"

namespace strom::process {

class CacheExpiry {
 public:
  explicit CacheExpiry(CacheSettings settings) : directory_(std::move(settings), clock_) {
    thread_.submit([this] {
      do {
        directory_.expire();
      } while (stopped_.wait_for(directory_.settings().expiry_interval()) == std::future_status::timeout);
    });
  }
  CacheExpiry(const CacheExpiry&) = delete;
  ~CacheExpiry() { stop_.set_value(); }

 private:
  SystemClock clock_;
  CacheDirectory directory_;
  std::promise<void> stop_;
  std::future<void> stopped_ = stop_.get_future();
  async::ThreadWorker thread_{1, "cache-expiry"};
};

}  // namespace strom::process
