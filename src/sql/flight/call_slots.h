// CallSlots: limits the number of Flight calls in progress. Any thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <list>
#include <memory>
#include <mutex>

namespace strom::sql {

// A handler cannot end a call whose client has stopped reading or sending. Such a call therefore counts as
// stalled after `lifetime`, and leaves its place to another. It still has a thread, so these are limited too.
class CallSlots {
 public:
  using Time = std::chrono::steady_clock::time_point;
  using Slot = std::shared_ptr<const Time>;  // It must not outlive this object.

  struct Limits {
    size_t active = 0;
    size_t total = 0;  // This includes the stalled calls.
    std::chrono::milliseconds lifetime{0};
  };

  explicit CallSlots(Limits limits) : limits_(limits) {}

  // Returns null if a limit is reached.
  Slot take(Time now) {
    const std::scoped_lock lock(mutex_);
    const auto active = std::ranges::count_if(starts_, [&](Time start) {
      return std::chrono::duration_cast<std::chrono::milliseconds>(now - start) < limits_.lifetime;
    });
    if (static_cast<size_t>(active) >= limits_.active || starts_.size() >= limits_.total) return nullptr;
    const auto entry = starts_.insert(starts_.end(), now);
    return Slot(&*entry, [this, entry](const Time*) {
      const std::scoped_lock ending(mutex_);
      starts_.erase(entry);
    });
  }

 private:
  const Limits limits_;
  std::mutex mutex_;
  std::list<Time> starts_;
};

}  // namespace strom::sql
