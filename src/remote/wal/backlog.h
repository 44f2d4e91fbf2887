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
    uint64_t objects = 0;
    uint64_t bytes = 0;
    async::Instant began;
    std::map<Term, uint64_t> term_bytes;
    Ends copied;  // Later objects repeat all its batches of these terms that follow these offsets.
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
  void release();

  // Whether the stream has batches of any other term.
  bool has_others(const Ends& terms) const;
  // Whether copying these terms forward would at least halve the work of a failover. That keeps the copied
  // bytes proportional to the other traffic.
  bool is_worth_copying(const Ends& terms) const;
  // Joins all rounds into one closed round. The next objects repeat the batches that these terms have from
  // these offsets on, before any newer ones.
  void begin_copies(Ends from);
  // Takes an entry of an added object that no seal covers.
  void note_committed(const Entry& entry);

 private:
  Round open_;
  std::deque<Round> closed_;
  Ends copying_;
};

}  // namespace strom::remote::wal
