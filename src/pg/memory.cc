#include "pg/memory.h"

#include <algorithm>

namespace strom::pg {

Failure SessionMemory::change(size_t from, size_t to) {
  const size_t used = used_ - from + to;
  const size_t shared_before = used_ - std::min(used_, kGuaranteedBytes);
  const size_t shared = used - std::min(used, kGuaranteedBytes);
  const size_t total = port_.used - shared_before + shared;
  if (shared > shared_before && shared > port_.limit / 4) {
    return diagnostic(sqlstate::kOutOfMemory,
                      "out of memory: the session's messages, prepared statements and portals exceed {} "
                      "bytes, a quarter of strom.postgres.memory; close some, or raise the option",
                      port_.limit / 4);
  }
  if (shared > shared_before && total > port_.limit) {
    return diagnostic(sqlstate::kOutOfMemory,
                      "out of memory: all sessions together exceed {} bytes; retry later, or raise "
                      "strom.postgres.memory",
                      port_.limit);
  }
  used_ = used;
  port_.used = total;
  return std::nullopt;
}

Failure Charge::resize(size_t bytes) {
  if (bytes == bytes_) return std::nullopt;
  Failure failure = memory_.change(bytes_, bytes);
  if (!failure) bytes_ = bytes;
  return failure;
}

}  // namespace strom::pg
