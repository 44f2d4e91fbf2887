// Budget: a bound on something that requests hold for a while, mostly bytes of memory. It is shared by
// accounts, one for each connection. The first half is for whoever comes first. Of the rest an account may
// hold as much as it has used and given back before, at least a 512th and at most a quarter of all: those who
// take and never give back leave the others alone. What was taken and not needed counts for nothing.
//
// Who needs more waits. The first in line gets it beside the total, one request at a time: nothing is too
// large for ever, the others go on meanwhile, and the budget hands out at most its total and one request
// more. Lives on: one loop. A Reservation may be dropped on any thread: it finds its way back.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "async/task.h"
#include "async/wait_list.h"

namespace strom::async {

class Account;

// Memory that the budgets of several loops borrow when their own share is not enough. Any thread.
class BudgetPool {
 public:
  explicit BudgetPool(size_t total) : spare_(total) {}
  size_t spare() const { return spare_.load(std::memory_order_relaxed); }
  // Takes up to `most` and returns the amount.
  size_t borrow(size_t most);
  void repay(size_t amount) { spare_.fetch_add(amount, std::memory_order_relaxed); }

 private:
  std::atomic<size_t> spare_;
};

// What was handed out; gives it back when it goes away.
class Reservation {
 public:
  Reservation() = default;
  Reservation(Reservation&& other) noexcept
      : account_(std::move(other.account_)), amount_(std::exchange(other.amount_, 0)) {}
  Reservation& operator=(Reservation&& other) noexcept {
    std::swap(account_, other.account_);
    std::swap(amount_, other.amount_);
    return *this;
  }
  ~Reservation() {
    if (amount_ != 0) give_back();
  }
  size_t amount() const { return amount_; }
  // Takes over what another reservation of the same account holds.
  void add(Reservation other);
  // Gives back what is more than `amount`: it was not needed, and earns nothing. On the loop.
  void shrink_to(size_t amount);

 private:
  friend class Account;
  Reservation(std::shared_ptr<Account> account, size_t amount)
      : account_(std::move(account)), amount_(amount) {}
  void give_back();

  std::shared_ptr<Account> account_;
  size_t amount_ = 0;
};

class Budget : public std::enable_shared_from_this<Budget> {
 public:
  // `scarce` is called when somebody begins to wait. With a `pool`, the total grows by what can be borrowed.
  static std::shared_ptr<Budget> create(
      EventLoop& loop, size_t total, std::function<void()> scarce = [] {},
      std::shared_ptr<BudgetPool> pool = nullptr) {
    return std::shared_ptr<Budget>(new Budget(loop, total, std::move(scarce), std::move(pool)));
  }
  std::shared_ptr<Account> open_account();

  size_t total() const { return total_ + borrowed_ + (pool_ != nullptr ? pool_->spare() : 0); }
  size_t used() const { return used_; }
  // Somebody waits.
  bool is_scarce() const { return !waiting_.empty(); }

 private:
  friend class Account;
  friend class Reservation;
  Budget(EventLoop& loop, size_t total, std::function<void()> scarce, std::shared_ptr<BudgetPool> pool)
      : loop_(loop), total_(total), scarce_(std::move(scarce)), pool_(std::move(pool)) {}
  void serve();
  void settle_loan(size_t used);

  EventLoop& loop_;
  const size_t total_;
  const std::function<void()> scarce_;
  const std::shared_ptr<BudgetPool> pool_;
  size_t borrowed_ = 0;
  size_t used_ = 0;
  size_t extra_ = 0;                              // of it: given beside the total
  const Account* extra_of_ = nullptr;             // to whom
  std::deque<std::shared_ptr<Account>> waiting_;  // in order of arrival
  bool serving_ = false;                          // serve() is on its way
};

class Account : public std::enable_shared_from_this<Account> {
 public:
  // Waits until the account may have `least`, then takes that or more, up to `most`. In the order of the
  // calls. Nothing when the deadline passed or its owner stopped.
  Task<std::optional<Reservation>> reserve(size_t least, size_t most, Deadline deadline);
  Task<std::optional<Reservation>> reserve(size_t amount, Deadline deadline) {
    return reserve(amount, amount, deadline);
  }
  // At once or not at all; never overtakes the account's own requests.
  std::optional<Reservation> try_reserve(size_t amount);
  // What is there already, whatever the limits say.
  Reservation charge(size_t amount);

  // It would get nothing.
  bool is_full() const { return room() == 0; }
  // How many of its requests wait.
  size_t waiting() const { return waiters_.size(); }
  bool others_wait() const {
    const auto& waiting = budget_->waiting_;
    return waiting.size() > 1 || (waiting.size() == 1 && waiting.front().get() != this);
  }

 private:
  friend class Budget;
  friend class Reservation;
  struct Waiter {
    Waiter(EventLoop& loop, size_t least, size_t most) : least(least), most(most), served(loop) {}
    size_t least;
    size_t most;
    std::optional<size_t> granted;
    WaitList served;
  };
  explicit Account(std::shared_ptr<Budget> budget) : budget_(std::move(budget)) {}
  size_t room() const;
  std::optional<size_t> grant(size_t least, size_t most, bool first_in_line);
  void release(size_t amount, bool needed);

  const std::shared_ptr<Budget> budget_;
  size_t held_ = 0;
  size_t given_back_ = 0;         // so far, after use
  std::vector<Waiter*> waiters_;  // each lives in the frame of its reserve()
};

}  // namespace strom::async
