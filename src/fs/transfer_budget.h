// TransferBudget: one bound on the bytes that a process holds for transfers to and from remote storage
// (strom.memory.transfers), and the buffers that these reuse. Any loop; a Lease or a buffer may be dropped on
// any thread. The reasons are in docs/decisions/0095-concurrent-transfers.md.
//
// reserve() grants a lease beyond the limits if its priority holds nothing else, so no request waits
// forever. To avoid a deadlock, do not wait for a lease while holding one that only your own
// progress releases.
#pragma once

#include <array>
#include <list>
#include <memory>
#include <mutex>
#include <optional>

#include "base/bytes.h"
#include "fs/semaphore.h"

namespace strom::fs {

// The write-ahead log and small files take no lease, so they never wait for one.
enum class Priority : uint8_t {
  kReadAhead,  // At most half of the budget.
  kBulk,       // Whole files. At most three quarters, which leaves the rest to readers.
};

class TransferBudget;

// Bytes of a budget, which return to it when the lease is destroyed.
class Lease {
 public:
  Lease() = default;
  Lease(Lease&& other) noexcept = default;
  Lease& operator=(Lease&& other) noexcept;
  ~Lease();

  uint64_t bytes() const { return budget_ != nullptr ? bytes_ : 0; }

 private:
  friend class TransferBudget;
  Lease(std::shared_ptr<TransferBudget> budget, uint64_t bytes, Priority priority)
      : budget_(std::move(budget)), bytes_(bytes), priority_(priority) {}

  std::shared_ptr<TransferBudget> budget_;
  uint64_t bytes_ = 0;
  Priority priority_ = Priority::kBulk;
};

class TransferBudget : public std::enable_shared_from_this<TransferBudget> {
 public:
  static constexpr uint64_t kDefaultBytes = uint64_t{128} << 20;

  struct Usage {
    uint64_t leased_bytes = 0;
    uint64_t idle_bytes = 0;       // in buffers that wait for their next use
    uint64_t peak_bytes = 0;       // of the sum of both
    uint64_t allocated_bytes = 0;  // of all buffers so far that were not reused ones
  };

  // `io_threads` is the size of the runtime's remote pool, if bulk transfers must not occupy all of it.
  static std::shared_ptr<TransferBudget> create(uint64_t bytes = kDefaultBytes, size_t io_threads = SIZE_MAX);

  // Waits in the order of the calls of one priority. Nothing if the deadline passed or its owner stopped.
  async::Task<std::optional<Lease>> reserve(async::EventLoop& loop, uint64_t bytes, Priority priority,
                                            async::Deadline deadline);
  // Never waits, never exceeds a limit, and never overtakes a call of reserve() with the same priority.
  std::optional<Lease> try_reserve(uint64_t bytes, Priority priority);
  // Uninitialized memory of the lease's size, which holds the lease until its last Slice is gone. It is then
  // kept for reuse, until a timer of `loop` finds that it was idle for some seconds.
  SharedBuffer buffer_for(async::EventLoop& loop, Lease lease);

  // Bulk transfers hold one of these for each call on the remote pool, which leaves a thread to small files.
  Semaphore& bulk_threads() { return bulk_threads_; }
  uint64_t total_bytes() const { return total_; }
  // The most that leases of this priority hold together.
  uint64_t share_of(Priority priority) const;
  Usage usage() const;

 private:
  friend class Lease;
  struct Waiter {
    uint64_t bytes = 0;
    std::shared_ptr<Pending<bool>> granted;
  };
  struct IdleBuffer {
    std::unique_ptr<uint8_t[]> memory;
    uint64_t bytes = 0;
    bool is_stale = false;  // It was already idle at the last sweep.
  };
  struct Loan;

  TransferBudget(uint64_t bytes, size_t io_threads);
  void release(uint64_t bytes, Priority priority, std::unique_ptr<uint8_t[]> memory = nullptr);
  void schedule_sweep(async::EventLoop& loop, std::shared_ptr<const bool> sweeping);
  bool sweep();
  // These need the lock. Evicted buffers are freed after it is released.
  bool fits(uint64_t bytes, Priority priority) const;
  void take(uint64_t bytes, Priority priority, std::list<IdleBuffer>& evicted);
  void serve(std::list<IdleBuffer>& evicted);

  const uint64_t total_;
  Semaphore bulk_threads_;
  mutable std::mutex mutex_;
  Usage usage_;
  std::array<uint64_t, 2> held_{};  // by priority
  std::array<std::list<Waiter>, 2> waiters_;
  std::list<IdleBuffer> idle_;  // the oldest first
  size_t loans_ = 0;
  std::weak_ptr<const bool> sweeping_;  // The timer owns it, so it also expires if the timer's loop ends.
};

}  // namespace strom::fs
