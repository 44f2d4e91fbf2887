// EventCounts: how often something happened per key, in a fixed window that starts with the key's first
// event. Clients choose the keys, so their number is bounded: the oldest window is dropped first. One thread
// at a time.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <unordered_map>

namespace strom::auth {

class EventCounts {
 public:
  static constexpr size_t kMaxKeys = 65536;

  explicit EventCounts(int64_t window_ns) : window_ns_(window_ns) {}

  int64_t count(const std::string& key, int64_t now_ns);
  // Returns the count, including this event.
  int64_t add(const std::string& key, int64_t now_ns);

 private:
  struct Window {
    std::string key;
    int64_t end_ns = 0;
  };

  void drop_oldest();
  void expire(int64_t now_ns);

  int64_t window_ns_;
  std::unordered_map<std::string, int64_t> counts_;
  std::deque<Window> windows_;  // one per key, oldest first
};

}  // namespace strom::auth
