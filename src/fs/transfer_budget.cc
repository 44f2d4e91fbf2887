#include "fs/transfer_budget.h"

#include <algorithm>
#include <utility>

namespace strom::fs {

namespace {

// The allocator reuses smaller buffers well enough.
constexpr uint64_t kMinReusedBufferBytes = uint64_t{256} << 10;
constexpr async::Duration kBufferSweepInterval = std::chrono::seconds(2);

constexpr size_t rank_of(Priority priority) { return static_cast<size_t>(priority); }

}  // namespace

Lease& Lease::operator=(Lease&& other) noexcept {
  Lease taken(std::move(other));
  std::swap(budget_, taken.budget_);
  std::swap(bytes_, taken.bytes_);
  std::swap(priority_, taken.priority_);
  return *this;
}

// NOLINTNEXTLINE(bugprone-exception-escape): A shared pointer owns every waiter.
Lease::~Lease() {
  if (budget_ != nullptr) budget_->release(bytes_, priority_);
}

// A buffer that is in use.
struct TransferBudget::Loan {
  Loan(Lease lease, std::unique_ptr<uint8_t[]> memory) : lease(std::move(lease)), memory(std::move(memory)) {}
  Loan(const Loan&) = delete;
  Loan& operator=(const Loan&) = delete;
  // NOLINTNEXTLINE(bugprone-exception-escape): A shared pointer owns every waiter.
  ~Loan() {
    std::exchange(lease.budget_, nullptr)->release(lease.bytes_, lease.priority_, std::move(memory));
  }

  Lease lease;
  std::unique_ptr<uint8_t[]> memory;
};

TransferBudget::TransferBudget(uint64_t bytes, size_t io_threads)
    : total_(bytes), bulk_threads_(std::max<size_t>(io_threads, 2) - 1) {}

std::shared_ptr<TransferBudget> TransferBudget::create(uint64_t bytes, size_t io_threads) {
  return std::shared_ptr<TransferBudget>(new TransferBudget(bytes, io_threads));
}

uint64_t TransferBudget::share_of(Priority priority) const {
  return total_ / 4 * (priority == Priority::kBulk ? 3 : 2);
}

TransferBudget::Usage TransferBudget::usage() const {
  const std::scoped_lock lock(mutex_);
  return usage_;
}

bool TransferBudget::fits(uint64_t bytes, Priority priority) const {
  return held_[rank_of(priority)] + bytes <= share_of(priority) && usage_.leased_bytes + bytes <= total_;
}

void TransferBudget::take(uint64_t bytes, Priority priority, std::list<IdleBuffer>& evicted) {
  held_[rank_of(priority)] += bytes;
  usage_.leased_bytes += bytes;
  while (!idle_.empty() && usage_.leased_bytes + usage_.idle_bytes > total_) {
    usage_.idle_bytes -= idle_.front().bytes;
    evicted.splice(evicted.end(), idle_, idle_.begin());
  }
  usage_.peak_bytes = std::max(usage_.peak_bytes, usage_.leased_bytes + usage_.idle_bytes);
}

void TransferBudget::serve(std::list<IdleBuffer>& evicted) {
  for (const Priority priority : {Priority::kReadAhead, Priority::kBulk}) {
    for (std::list<Waiter>& line = waiters_[rank_of(priority)]; !line.empty(); line.pop_front()) {
      const Waiter& first = line.front();
      if (first.granted->abandoned()) continue;
      if (held_[rank_of(priority)] > 0 && !fits(first.bytes, priority)) break;
      if (first.granted->set(true)) take(first.bytes, priority, evicted);
    }
  }
}

std::optional<Lease> TransferBudget::try_reserve(uint64_t bytes, Priority priority) {
  std::list<IdleBuffer> evicted;
  {
    const std::scoped_lock lock(mutex_);
    if (!waiters_[rank_of(priority)].empty() || !fits(bytes, priority)) return std::nullopt;
    take(bytes, priority, evicted);
  }
  return Lease(shared_from_this(), bytes, priority);
}

async::Task<std::optional<Lease>> TransferBudget::reserve(async::EventLoop& loop, uint64_t bytes,
                                                          Priority priority, async::Deadline deadline) {
  if (deadline.stopped() || deadline.passed(loop)) co_return std::nullopt;
  if (std::optional<Lease> lease = try_reserve(bytes, priority)) co_return lease;
  const auto granted = std::make_shared<Pending<bool>>(loop);
  {
    std::list<IdleBuffer> evicted;
    const std::scoped_lock lock(mutex_);
    waiters_[rank_of(priority)].push_back({bytes, granted});
    serve(evicted);
  }
  if ((co_await granted->wait(deadline)).has_value()) co_return Lease(shared_from_this(), bytes, priority);
  // The next in line may need less.
  release(0, priority);
  co_return std::nullopt;
}

void TransferBudget::release(uint64_t bytes, Priority priority, std::unique_ptr<uint8_t[]> memory) {
  std::list<IdleBuffer> evicted;
  const std::scoped_lock lock(mutex_);
  held_[rank_of(priority)] -= bytes;
  usage_.leased_bytes -= bytes;
  if (memory != nullptr) {
    --loans_;
    if (bytes >= kMinReusedBufferBytes && !sweeping_.expired()) {
      idle_.push_back({.memory = std::move(memory), .bytes = bytes});
      usage_.idle_bytes += bytes;
    }
  }
  serve(evicted);
}

SharedBuffer TransferBudget::buffer_for(async::EventLoop& loop, Lease lease) {
  STROM_CHECK(lease.budget_.get() == this, "a lease of {} bytes belongs to another budget", lease.bytes_);
  const uint64_t bytes = lease.bytes_;
  std::unique_ptr<uint8_t[]> memory;
  std::shared_ptr<const bool> sweeping;
  {
    const std::scoped_lock lock(mutex_);
    ++loans_;
    // The newest is taken, so that surplus buffers become stale.
    const auto found = std::ranges::find(idle_.rbegin(), idle_.rend(), bytes, &IdleBuffer::bytes);
    if (found != idle_.rend()) {
      memory = std::move(found->memory);
      usage_.idle_bytes -= bytes;
      idle_.erase(std::next(found).base());
    } else {
      usage_.allocated_bytes += bytes;
    }
    if (bytes >= kMinReusedBufferBytes && sweeping_.expired()) {
      sweeping = std::make_shared<const bool>(true);
      sweeping_ = sweeping;
    }
  }
  if (sweeping != nullptr) schedule_sweep(loop, std::move(sweeping));
  if (memory == nullptr) memory = std::make_unique_for_overwrite<uint8_t[]>(bytes);
  const auto loan = std::make_shared<Loan>(std::move(lease), std::move(memory));
  return SharedBuffer(std::shared_ptr<uint8_t[]>(loan, loan->memory.get()), bytes);
}

void TransferBudget::schedule_sweep(async::EventLoop& loop, std::shared_ptr<const bool> sweeping) {
  loop.schedule(loop.now() + kBufferSweepInterval,
                [&loop, weak = weak_from_this(), sweeping = std::move(sweeping)] {
                  const auto budget = weak.lock();
                  if (budget != nullptr && budget->sweep()) budget->schedule_sweep(loop, sweeping);
                });
}

// Frees the stale buffers, and returns whether any buffer is left.
bool TransferBudget::sweep() {
  std::list<IdleBuffer> evicted;
  const std::scoped_lock lock(mutex_);
  while (!idle_.empty() && idle_.front().is_stale) {
    usage_.idle_bytes -= idle_.front().bytes;
    evicted.splice(evicted.end(), idle_, idle_.begin());
  }
  for (IdleBuffer& buffer : idle_) buffer.is_stale = true;
  if (idle_.empty() && loans_ == 0) sweeping_.reset();
  return !sweeping_.expired();
}

}  // namespace strom::fs
