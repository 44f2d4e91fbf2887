#include "async/budget.h"

#include <algorithm>

namespace strom::async {

void Reservation::give_back() {
  EventLoop& loop = account_->budget_->loop_;
  if (loop.is_current()) {
    account_->release(amount_, /*needed=*/true);
  } else {
    loop.post(
        [account = std::move(account_), amount = amount_] { account->release(amount, /*needed=*/true); });
  }
}

void Reservation::add(Reservation other) {
  if (account_ == nullptr) return std::swap(*this, other);
  STROM_CHECK(other.amount_ == 0 || other.account_ == account_, "reservations of two accounts");
  amount_ += std::exchange(other.amount_, 0);
}

void Reservation::shrink_to(size_t amount) {
  if (amount < amount_) account_->release(amount_ - amount, /*needed=*/false);
  amount_ = std::min(amount_, amount);
}

size_t BudgetPool::borrow(size_t most) {
  size_t before = spare();
  while (!spare_.compare_exchange_weak(before, before - std::min(before, most), std::memory_order_relaxed)) {
  }
  return std::min(before, most);
}

// Borrows twice what is in use, so that the half kept for accounts that give back stays with this budget.
void Budget::settle_loan(size_t used) {
  const size_t wanted = pool_ != nullptr && 2 * used > total_ ? 2 * used - total_ : 0;
  if (wanted > borrowed_) {
    borrowed_ += pool_->borrow(wanted - borrowed_);
  } else if (wanted < borrowed_) {
    pool_->repay(std::exchange(borrowed_, wanted) - wanted);
  }
}

std::shared_ptr<Account> Budget::open_account() {
  return std::shared_ptr<Account>(new Account(shared_from_this()));
}

void Budget::serve() {
  bool first_in_line = true;
  std::erase_if(waiting_, [&](const std::shared_ptr<Account>& account) {
    while (!account->waiters_.empty()) {
      Account::Waiter& next = *account->waiters_.front();
      next.granted = account->grant(next.least, next.most, first_in_line);
      if (!next.granted) {
        first_in_line = false;
        return false;
      }
      account->waiters_.erase(account->waiters_.begin());
      next.served.notify_all();
    }
    return true;
  });
}

size_t Account::room() const {
  const size_t total = budget_->total();
  const size_t used = budget_->used_ - budget_->extra_;
  const size_t earned = std::clamp(given_back_, total / 512, total / 4);
  const size_t for_all = used < total / 2 ? total / 2 - used : 0;
  return std::min(std::max(for_all, earned > held_ ? earned - held_ : 0), used < total ? total - used : 0);
}

std::optional<size_t> Account::grant(size_t least, size_t most, bool first_in_line) {
  Budget& budget = *budget_;
  const size_t shared = budget.used_ - budget.extra_;
  size_t amount = std::min(room(), most);
  if (amount >= least && budget.pool_ != nullptr) {
    budget.settle_loan(shared + amount);
    // Another loop may have borrowed first.
    amount = std::min(amount, std::max(budget.total_ + budget.borrowed_, shared) - shared);
  }
  if (amount < least) {
    budget.settle_loan(shared);
    if (budget.extra_ > 0 || !first_in_line) return std::nullopt;
    budget.extra_of_ = this;
    budget.extra_ = amount = least;
  }
  budget.used_ += amount;
  held_ += amount;
  return amount;
}

void Account::release(size_t amount, bool needed) {
  Budget& budget = *budget_;
  STROM_CHECK(amount <= held_ && amount <= budget.used_, "{} given back, {} held of {} in use", amount, held_,
              budget.used_);
  budget.used_ -= amount;
  held_ -= amount;
  if (needed) given_back_ += std::min(amount, budget.total_ + budget.borrowed_);
  if (budget.extra_of_ == this) budget.extra_ -= std::min(amount, budget.extra_);
  budget.settle_loan(budget.used_ - budget.extra_);
  if (budget.waiting_.empty() || budget.serving_) return;
  // Once for all that is given back now.
  budget.serving_ = true;
  budget.loop_.post([budget = budget_] {
    budget->serving_ = false;
    budget->serve();
  });
}

std::optional<Reservation> Account::try_reserve(size_t amount) {
  if (!waiters_.empty() || !grant(amount, amount, /*first_in_line=*/false)) return std::nullopt;
  return Reservation(shared_from_this(), amount);
}

Reservation Account::charge(size_t amount) {
  budget_->used_ += amount;
  held_ += amount;
  budget_->settle_loan(budget_->used_ - budget_->extra_);
  return Reservation(shared_from_this(), amount);
}

Task<std::optional<Reservation>> Account::reserve(size_t least, size_t most, Deadline deadline) {
  const std::shared_ptr<Account> self = shared_from_this();
  if (waiters_.empty()) {
    if (auto amount = grant(least, most, !budget_->is_scarce())) co_return Reservation(self, *amount);
    budget_->waiting_.push_back(self);
    budget_->scarce_();
  }
  Waiter waiter(budget_->loop_, least, most);
  waiters_.push_back(&waiter);
  WaitResult result = WaitResult::kReady;
  while (!waiter.granted && result == WaitResult::kReady) result = co_await waiter.served.wait(deadline);
  if (waiter.granted) co_return Reservation(self, *waiter.granted);
  std::erase(waiters_, &waiter);
  budget_->serve();  // those behind may fit
  co_return std::nullopt;
}

}  // namespace strom::async
