// OutputQueue: frames that wait to be written, gathered so that one vectored write takes them all. Small
// pieces are copied together, large ones stay slices, and file ranges are taken one by one.
//   frames   [h|small] [h|-- records --|t] [h|small]
//   parts    [h small h] [-- records --] [t h small]
// Lives on: one loop.
#pragma once

#include <vector>

#include "rpc/payload.h"

namespace strom::rpc {

class OutputQueue {
 public:
  static constexpr size_t kCopyBelow = 4096;

  void add(const Payload& frame);
  size_t size() const { return size_; }  // bytes
  bool empty() const { return size_ == 0; }
  bool starts_with_range() const { return !ranges_.empty() && ranges_.front().bytes_before == 0; }
  // The first `most` bytes, or all that come before a file range.
  std::vector<Slice> take(size_t most = SIZE_MAX);
  // The first `most` bytes of the file range with which the queue starts, or all of it.
  async::FileRange take_range(size_t most);

 private:
  struct QueuedRange {
    size_t bytes_before = 0;  // in memory, after the previous range
    async::FileRange range;
  };

  void add_slice(const Slice& part);
  void close_small();

  Buffer small_;
  std::vector<Slice> parts_;
  std::vector<QueuedRange> ranges_;
  size_t bytes_after_ranges_ = 0;
  size_t size_ = 0;
};

}  // namespace strom::rpc
