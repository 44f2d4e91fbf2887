// Backlog: the objects that a stream still holds, in rounds. The buckets of a closed round are consolidated
// into remote segments, after which its objects can be deleted. Pure.
#pragma once

#include <deque>

#include "async/event_loop.h"
#include "remote/wal/object.h"

namespace strom::remote::wal {

class Backlog {
 public:
  using Ends = std::map<Term, model::Offset>;
  struct Round {
    Ends ends;         // of the batches in its objects
    uint64_t end = 0;  // the number after its last object
    uint64_t bytes = 0;
    async::Instant began;
  };

  // Adds the next object of the stream.
  void add(std::span<const Entry> entries, uint64_t bytes, async::Instant now);
  uint64_t bytes() const;
  const Round& open() const { return open_; }
  // Oldest first.
  const std::deque<Round>& closed() const { return closed_; }
  // The open round must have an object.
  void close();
  // Forgets the oldest closed round.
  void release() { closed_.pop_front(); }

 private:
  Round open_;
  std::deque<Round> closed_;
};

}  // namespace strom::remote::wal
