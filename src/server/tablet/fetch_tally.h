// FetchTally: how much each bucket has for a fetch that waits for its minimum size. Such a fetch holds no
// records. Once it has found some, its looks only count what has arrived since the last one, mostly from
// batch headers, and one final look reads the response. Lives on: the connection's shard.
//
//     fetch offset        counted       readable end
//          | - known bytes - | - next look - |
#pragma once

#include <unordered_map>

#include "server/tablet/fetch_reader.h"

namespace strom::server {

class FetchTally {
 public:
  // Whether looks only count, so that their results cannot be sent.
  bool is_counting() const { return !buckets_.empty(); }

  // Keeps the size of a result, and frees its records.
  void add(FetchPartAnswer& done) {
    done.counted = done.available();
    if (done.answer.records) done.answer.records.emplace();
    if (done.counted > 0) buckets_[done.part.key] = {done.read_end, done.counted, done.held_back};
  }

  // Makes the part continue after what is counted. A filter is applied as usual until it matches, so that the
  // fetch offset moves past what it leaves out.
  void prepare(FetchPart& part) const {
    const auto found = buckets_.find(part.key);
    if (found == buckets_.end()) {
      if (is_counting() && !part.filter) part.count_from = part.from;
      return;
    }
    const Counted& counted = found->second;
    part.count_from = counted.end;
    part.counted = counted.bytes;
    part.max_bytes = counted.is_full ? 0 : part.max_bytes - std::min(part.max_bytes, counted.bytes);
  }

 private:
  struct Counted {
    model::Offset end;
    size_t bytes = 0;
    bool is_full = false;  // The final look will get no further.
  };

  std::unordered_map<model::TableBucket, Counted> buckets_;
};

}  // namespace strom::server
