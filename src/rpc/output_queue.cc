#include "rpc/output_queue.h"

namespace strom::rpc {

void OutputQueue::add(const Payload& frame) {
  frame.visit([this](const Slice& part) { add_slice(part); },
              [this](const async::FileRange& range) {
                ranges_.push_back({std::exchange(bytes_after_ranges_, 0), range});
              });
  size_ += frame.size();
}

void OutputQueue::add_slice(const Slice& part) {
  bytes_after_ranges_ += part.size();
  if (part.size() < kCopyBelow) return append(small_, part.view());
  close_small();
  parts_.push_back(part);
}

async::FileRange OutputQueue::take_range(size_t most) {
  STROM_CHECK(starts_with_range(), "the output does not start with a file range");
  async::FileRange& first = ranges_.front().range;
  async::FileRange taken = first.take_front(std::min(most, first.size));
  if (first.size == 0) ranges_.erase(ranges_.begin());
  size_ -= taken.size;
  return taken;
}

std::vector<Slice> OutputQueue::take(size_t most) {
  close_small();
  size_t& available = ranges_.empty() ? bytes_after_ranges_ : ranges_.front().bytes_before;
  most = std::min(most, available);
  available -= most;
  if (most >= size_) {
    size_ = 0;
    return std::exchange(parts_, {});
  }
  size_ -= most;
  std::vector<Slice> taken;
  auto first = parts_.begin();
  for (; most > 0 && most >= first->size(); ++first) {
    most -= first->size();
    taken.push_back(std::move(*first));
  }
  parts_.erase(parts_.begin(), first);
  if (most > 0) {
    Slice& cut = parts_.front();
    taken.push_back(cut.sub(0, most));
    cut = cut.sub(most, cut.size() - most);
  }
  return taken;
}

void OutputQueue::close_small() {
  if (!small_.empty()) parts_.push_back(Slice::own(std::exchange(small_, {})));
}

}  // namespace strom::rpc
