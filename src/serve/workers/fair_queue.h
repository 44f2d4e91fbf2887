// FairQueue: a queue whose lanes take turns, so that one user's burst does not delay the others. Each lane is
// first in, first out. Pure.
#pragma once

#include <algorithm>
#include <deque>
#include <list>
#include <optional>
#include <string>

namespace strom::serve {

template <class T>
class FairQueue {
 public:
  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }

  void push(const std::string& lane, T item) {
    auto found = std::ranges::find(lanes_, lane, &Lane::name);
    if (found == lanes_.end()) found = lanes_.insert(lanes_.end(), Lane{lane, {}});
    found->items.push_back(std::move(item));
    ++size_;
  }

  // Takes the next item for which `eligible` is true. It sees only the first item of each lane.
  template <class F>
  std::optional<T> pop(F eligible) {
    const auto lane =
        std::ranges::find_if(lanes_, [&](const Lane& one) { return eligible(one.items.front()); });
    if (lane == lanes_.end()) return std::nullopt;
    lanes_.splice(lanes_.end(), lanes_, lane);
    return take(lane, lane->items.begin());
  }

  // Takes the newest item of the longest lane; among equals, of `preferred`. The queue is not empty.
  T shed(const std::string& preferred) {
    const auto lane = std::ranges::max_element(
        lanes_, {}, [&](const Lane& one) { return std::pair(one.items.size(), one.name == preferred); });
    return take(lane, std::prev(lane->items.end()));
  }

  void erase(const T& item) {
    for (auto lane = lanes_.begin(); lane != lanes_.end(); ++lane) {
      const auto found = std::ranges::find(lane->items, item);
      if (found == lane->items.end()) continue;
      take(lane, found);
      return;
    }
  }

 private:
  struct Lane {
    std::string name;
    std::deque<T> items;  // It is never empty.
  };

  T take(typename std::list<Lane>::iterator lane, const typename std::deque<T>::iterator& position) {
    T item = std::move(*position);
    lane->items.erase(position);
    if (lane->items.empty()) lanes_.erase(lane);
    --size_;
    return item;
  }

  std::list<Lane> lanes_;  // in the order of their turns
  size_t size_ = 0;
};

}  // namespace strom::serve
