// Slots: lets only a few tables at a time do what takes much memory, in the order in which they asked. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

namespace strom::ingest::table_mirror {

class Slots {
 public:
  explicit Slots(std::ptrdiff_t count) : count_(count) {}

  // Returns whether `owner` has a slot. Otherwise it stays in the queue, and asks again later.
  bool enter(const void* owner) {
    const std::ptrdiff_t place = std::ranges::find(queue_, owner) - queue_.begin();
    if (place == std::ssize(queue_)) queue_.push_back(owner);
    return place < count_;
  }
  void leave(const void* owner) { std::erase(queue_, owner); }
  bool contended() const { return std::ssize(queue_) > count_; }

 private:
  std::ptrdiff_t count_;
  std::vector<const void*> queue_;
};

}  // namespace strom::ingest::table_mirror
