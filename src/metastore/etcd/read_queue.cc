#include "metastore/etcd/read_queue.h"

namespace strom::metastore::etcd {

using async::Task;

namespace {

// With the session's key, this is etcd's default limit.
constexpr size_t kReadsPerRequest = 127;

}  // namespace

Task<Result<KeyValues>> ReadQueue::read(Read read, async::Deadline deadline) {
  if (session_.ended()) co_return *session_.ended();
  const auto result = std::make_shared<async::Completion<Result<KeyValues>>>(scope_.loop());
  pending_.push_back({std::move(read), deadline, result});
  if (pending_.size() == 1) {
    const bool started = scope_.spawn(send_all());
    STROM_CHECK(started, "the scope has stopped before the session");
  }
  co_return co_await result->get();
}

Task<void> ReadQueue::send_all() {
  while (!pending_.empty()) {
    const size_t count = std::min(pending_.size(), kReadsPerRequest);
    std::vector<Read> reads;
    reads.reserve(count);
    for (size_t i = 0; i < count; ++i) reads.push_back(pending_[i].read);
    const async::Deadline deadline = pending_[count - 1].deadline;
    auto response = co_await session_.read(std::move(reads), deadline);
    for (size_t i = 0; i < count; ++i) {
      const Pending& next = pending_.front();
      if (response.ok()) {
        next.result->set(std::move(response->ranges[i]));
      } else if (response.code() == kFull || response.code() == ErrorCode::kRecordTooLarge) {
        next.result->set(co_await session_.read_alone(next.read, deadline));
      } else {
        next.result->set(response.error());
      }
      pending_.pop_front();
    }
  }
}

}  // namespace strom::metastore::etcd
