// RangeQueue: reads ranges of remote files concurrently, and returns them in the order of their requests.
// Lives on: the connection's loop.
#pragma once

#include <deque>

#include "async/join.h"
#include "client/remote_storage.h"
#include "fs/concurrent.h"

namespace strom::client {

class RangeQueue {
 public:
  struct Read {
    fs::Range range;
    Result<Buffer> bytes;
  };

  // The references outlive it. `owner` cancels the requests.
  RangeQueue(RemoteStorage& storage, async::StopSource& owner);

  size_t size() const { return reads_.size(); }
  uint64_t bytes() const { return bytes_; }
  void push(fs::Range range, async::Instant until);
  // Waits for the oldest range.
  async::Task<Read> pop();
  // Cancels the other requests. It must have finished before the queue is destroyed.
  async::Task<void> close();

 private:
  struct Request {
    fs::Range range;
    async::Started<Result<Buffer>> bytes;
  };

  RemoteStorage& storage_;
  async::StopSource stop_;
  async::StopCallback on_owner_stop_;
  std::deque<Request> reads_;
  uint64_t bytes_ = 0;
};

}  // namespace strom::client
