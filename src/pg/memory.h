// The accounts of strom.postgres.memory. Nothing waits for this memory: a request that does not fit fails.
// Lives on: the port's loop.
#pragma once

#include <cstddef>

#include "pg/failure.h"

namespace strom::pg {

struct PortMemory {
  size_t limit = 0;
  size_t used = 0;
};

class SessionMemory {
 public:
  // Each session has this much outside the port's limit, so that others cannot keep it from ordinary work.
  static constexpr size_t kGuaranteedBytes = 256 << 10;

  explicit SessionMemory(PortMemory& port) : port_(port) {}

  // Replaces a part of `from` bytes with one of `to` bytes. Shrinking never fails.
  Failure change(size_t from, size_t to);

 private:
  PortMemory& port_;
  size_t used_ = 0;
};

// A part of a session's memory, which is returned when the charge is destroyed.
class Charge {
 public:
  explicit Charge(SessionMemory& memory) : memory_(memory) {}
  Charge(const Charge&) = delete;
  Charge& operator=(const Charge&) = delete;
  ~Charge() { resize(0); }

  // After a failure, the size is unchanged.
  Failure resize(size_t bytes);

 private:
  SessionMemory& memory_;
  size_t bytes_ = 0;
};

}  // namespace strom::pg
