// RefusedStarts: the producers whose first batch for a partition this shard has recently refused. A log
// refuses any other batch of a producer that it does not know, and this only chooses the error code for that.
// After a refused first batch, OUT_OF_ORDER_SEQUENCE_NUMBER makes the client send both again. Otherwise the
// topic was recreated or restored, and UNKNOWN_PRODUCER_ID makes it start a new epoch. Lives on: one shard.
#pragma once

#include <algorithm>
#include <deque>
#include <string_view>

#include "model/ids.h"

namespace strom::server {

class RefusedStarts {
 public:
  struct Sequence {
    model::WriterId writer;
    std::string_view topic;
    int32_t partition = 0;
  };

  void add(const Sequence& sequence) {
    if (contains(sequence)) return;
    entries_.push_back(entry_of(sequence));
    if (entries_.size() > kMaxEntries) entries_.pop_front();
  }
  void remove(const Sequence& sequence) { std::erase(entries_, entry_of(sequence)); }
  bool contains(const Sequence& sequence) const {
    return std::ranges::count(entries_, entry_of(sequence)) > 0;
  }

 private:
  static constexpr size_t kMaxEntries = 256;
  using Entry = std::pair<model::WriterId, size_t>;  // with a hash of the partition

  static Entry entry_of(const Sequence& sequence) {
    return {sequence.writer,
            std::hash<std::string_view>{}(sequence.topic) + static_cast<size_t>(sequence.partition)};
  }

  std::deque<Entry> entries_;
};

}  // namespace strom::server
