#include "client/range_queue.h"

namespace strom::client {

using async::Task;

RangeQueue::RangeQueue(RemoteStorage& storage, async::StopSource& owner) : storage_(storage) {
  if (owner.stop_requested()) stop_.request_stop();
  on_owner_stop_.arm(
      &owner, [](void* stop) { static_cast<async::StopSource*>(stop)->request_stop(); }, &stop_);
}

void RangeQueue::push(fs::Range range, async::Instant until) {
  bytes_ += range.length;
  auto reading = storage_.read_range(range.path, range.offset, range.length, {until, &stop_});
  reads_.push_back({std::move(range), async::start(storage_.loop(), std::move(reading))});
}

Task<RangeQueue::Read> RangeQueue::pop() {
  Request oldest = std::move(reads_.front());
  reads_.pop_front();
  Result<Buffer> bytes = co_await oldest.bytes.join();
  bytes_ -= oldest.range.length;
  co_return Read{std::move(oldest.range), std::move(bytes)};
}

Task<void> RangeQueue::close() {
  on_owner_stop_.disarm();
  if (!stop_.stop_requested()) stop_.request_stop();
  while (!reads_.empty()) co_await pop();
}

}  // namespace strom::client
