// The content of a file that is written part by part, so that memory does not grow with its size. Any loop.
#pragma once

#include <functional>

#include "async/task.h"
#include "base/bytes.h"
#include "base/result.h"

namespace strom::fs {

struct Part {
  Slice bytes;
  uint32_t crc32c = 0;  // of these bytes alone
};

// Returns exactly the next `length` bytes. It is called at least once, also for an empty file. After an
// error, the file is not created.
using NextPart = std::function<async::Task<Result<Part>>(uint64_t length)>;

}  // namespace strom::fs
