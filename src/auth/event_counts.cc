#include "auth/event_counts.h"

namespace strom::auth {

int64_t EventCounts::count(const std::string& key, int64_t now_ns) {
  expire(now_ns);
  const auto found = counts_.find(key);
  return found == counts_.end() ? 0 : found->second;
}

int64_t EventCounts::add(const std::string& key, int64_t now_ns) {
  expire(now_ns);
  if (!counts_.contains(key)) {
    if (windows_.size() == kMaxKeys) drop_oldest();
    windows_.push_back({key, now_ns + window_ns_});
  }
  return ++counts_[key];
}

void EventCounts::drop_oldest() {
  counts_.erase(windows_.front().key);
  windows_.pop_front();
}

void EventCounts::expire(int64_t now_ns) {
  while (!windows_.empty() && windows_.front().end_ns <= now_ns) drop_oldest();
}

}  // namespace strom::auth
