// WalPort: what the diskless replicas of one shard need of the server's write-ahead log. Implemented by
// server/wal. Lives on: one shard.
#pragma once

#include <atomic>
#include <mutex>

#include "async/backoff.h"
#include "async/wait_list.h"
#include "model/wal_tail.h"
#include "remote/wal/replay.h"

namespace strom::replica {

// The load of a server's diskless writes, in bytes. Any thread.
struct WalLoad {
  std::atomic<size_t> requests = 0;     // of writes that have not returned
  std::atomic<size_t> uncommitted = 0;  // in the logs
  size_t limit = 0;                     // of each
  std::mutex mutex = {};
  std::string failure = {};

  bool is_full() const { return requests >= limit || uncommitted >= limit; }

  // An empty reason ends the failure.
  void set_failure(const std::string& reason) {
    const std::scoped_lock lock(mutex);
    failure = reason.empty() ? "" : " (" + reason + ")";
  }
  // Returns the store's error in parentheses, for a client's message, or nothing.
  std::string failure_note() {
    const std::scoped_lock lock(mutex);
    return failure;
  }
};

// Counts a write while it lives. `load` may be null.
class WalRequest {
 public:
  WalRequest(WalLoad* load, size_t bytes) : load_(load), bytes_(bytes) {
    if (load_ != nullptr) load_->requests += bytes_;
  }
  WalRequest(const WalRequest&) = delete;
  WalRequest& operator=(const WalRequest&) = delete;
  ~WalRequest() {
    if (load_ != nullptr) load_->requests -= bytes_;
  }

 private:
  WalLoad* load_;
  size_t bytes_;
};

struct WalAttachment {
  remote::wal::Term term;
  model::Offset start;
  std::optional<model::Offset> salvaged_from = std::nullopt;  // the log's start, after an accepted loss
};

struct AttachedTerm {
  model::WalTail tail;     // its last span is the term's
  model::SchemaId schema;  // the newest that a restore would find
};

// A call fails with kFencedLeaderEpoch if the term has ended, and with kRequestTimeOut if it is worth
// repeating.
class WalPort {
 public:
  virtual ~WalPort() = default;

  virtual WalLoad& load() = 0;
  // Says that WalDurability::read() has this many more bytes.
  virtual void announce(size_t bytes) = 0;
  // Returns the bucket's tail, which only this term can change.
  virtual async::Task<Result<model::WalTail>> read_tail(remote::wal::Term term) = 0;
  // See remote::wal::replay_stream(). The sink is called on this shard.
  virtual async::Task<Status> replay(std::string stream, remote::wal::Replay replay) = 0;
  // Adds the term to the tail, with the server's stream. It can be repeated.
  virtual async::Task<Result<AttachedTerm>> attach(WalAttachment attachment) = 0;
  // Whether the store confirms that the term has no successor yet.
  virtual async::Task<bool> is_current(remote::wal::Term term) = 0;
};

// Repeats `attempt`, which returns a Task of a Result, until it fails permanently, succeeds, or is stopped.
template <class F>
std::invoke_result_t<F&> outlast_outage(async::EventLoop& loop, async::StopSource& stop, F attempt) {
  async::Backoff backoff({.longest = std::chrono::seconds(1)});
  while (true) {
    auto result = co_await attempt();
    if (result.ok() || !fs::is_transient(result.error())) co_return result;
    // Buckets that retry together share their requests, so the pause has no jitter.
    if (co_await async::sleep_for(loop, backoff.next(0), &stop) == async::WaitResult::kStopped)
      co_return result;
  }
}

}  // namespace strom::replica
