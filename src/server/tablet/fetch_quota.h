// FetchQuota: the bytes that one fetch may still read. The shards claim from it before they read, so together
// they read about as much as is sent. Any thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>

namespace strom::server {

class FetchQuota {
 public:
  explicit FetchQuota(size_t bytes) : left_(bytes) {}

  // Takes up to `most`, or nothing if that is less than `least`. Returns the amount.
  size_t claim(size_t least, size_t most) {
    size_t left = left_.load(std::memory_order_relaxed);
    while (left >= least) {
      const size_t amount = std::min(left, most);
      if (left_.compare_exchange_weak(left, left - amount, std::memory_order_relaxed)) return amount;
    }
    return 0;
  }

  // Returns what was claimed and not used, or takes what was used beyond the claim, as far as it is there.
  void settle(size_t claimed, size_t used) {
    if (used > claimed) {
      claim(0, used - claimed);
    } else {
      left_.fetch_add(claimed - used, std::memory_order_relaxed);
    }
  }

 private:
  std::atomic<size_t> left_;
};

}  // namespace strom::server
