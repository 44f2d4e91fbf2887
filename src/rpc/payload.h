// Payload: the body of a message as a list of slices, so that record batches travel from the disk or the
// network to the socket without being copied into one buffer. The response to a request whose context
// `accepts_file_ranges` may also have file ranges. A value: it may cross threads. Format:
// docs/formats/rpc.md.
#pragma once

#include <span>
#include <utility>
#include <vector>

#include "async/file_range.h"
#include "base/bytes.h"

namespace strom::rpc {

class Payload {
 public:
  Payload() = default;
  Payload(Slice slice) : only_(std::move(slice)), size_(only_.size()) {}  // NOLINT: implicit on purpose

  void add(Slice slice) {
    if (slice.empty()) return;
    size_ += slice.size();
    if (several_.empty()) {
      if (only_.empty()) {
        only_ = std::move(slice);
        return;
      }
      several_.reserve(8);  // a message has fields between its records
      several_.push_back(std::exchange(only_, {}));
    }
    several_.push_back(std::move(slice));
  }
  void add(async::FileRange range);
  void add(const Payload& other);

  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  bool has_file_ranges() const { return !ranges_.empty(); }
  // Calls `on_slice(const Slice&)` and `on_range(const async::FileRange&)` for the parts, in order.
  template <class OnSlice, class OnRange>
  void visit(OnSlice on_slice, OnRange on_range) const {
    const std::span<const Slice> all = slices();
    size_t next = 0;
    for (const PlacedRange& placed : ranges_) {
      for (; next < placed.slices_before; ++next) on_slice(all[next]);
      on_range(placed.range);
    }
    for (; next < all.size(); ++next) on_slice(all[next]);
  }

  // These two require a payload without file ranges.
  std::span<const Slice> parts() const;
  // The bytes in one piece; a copy only when there is more than one part.
  Slice flatten() const;

 private:
  struct PlacedRange {
    size_t slices_before = 0;
    async::FileRange range;
  };

  std::span<const Slice> slices() const {
    if (!several_.empty()) return several_;
    return {&only_, only_.empty() ? 0U : 1U};
  }

  // Most have one part, as each bucket's records of a request do: it needs no list, which would be allocated.
  Slice only_;
  std::vector<Slice> several_;  // all slices, once there are two
  std::vector<PlacedRange> ranges_;
  size_t size_ = 0;
};

// The same bytes, with the file ranges read into memory. Errors: see async::read_range().
async::Task<Result<Payload>> load_file_ranges(async::EventLoop& loop, Payload payload);

}  // namespace strom::rpc
