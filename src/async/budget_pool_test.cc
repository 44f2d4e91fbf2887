#include <random>

#include <gtest/gtest.h>

#include "async/budget.h"
#include "async/run_blocking.h"
#include "async/system_runtime.h"

namespace strom::async {
namespace {

constexpr size_t kShare = 1000;
constexpr size_t kPool = 8000;

// A budget outgrows its share, all stay within shares plus pool, and every loan is repaid.
Task<bool> borrow_at_random(EventLoop& loop, uint32_t seed) {
  const auto pool = std::make_shared<BudgetPool>(kPool);
  std::vector<std::shared_ptr<Budget>> budgets(4);
  std::vector<std::shared_ptr<Account>> accounts(8);
  for (auto& budget : budgets) budget = Budget::create(loop, kShare, [] {}, pool);
  for (size_t i = 0; i < accounts.size(); ++i) accounts[i] = budgets[i % 4]->open_account();
  EXPECT_TRUE(accounts[0]->try_reserve(4 * kShare).has_value());

  std::mt19937 random(seed);
  std::vector<Reservation> held;
  for (int step = 0; step < 500; ++step) {
    if (random() % 3 == 0 && !held.empty()) {
      std::swap(held[random() % held.size()], held.back());
      held.pop_back();
    } else if (auto more = accounts[random() % accounts.size()]->try_reserve(1 + random() % 1500)) {
      held.push_back(*std::move(more));
    }
    size_t used = 0;
    for (const auto& budget : budgets) used += budget->used();
    EXPECT_LE(used, 4 * kShare + kPool);
  }
  held.clear();
  co_return pool->spare() == kPool;
}

TEST(BudgetPoolTest, BudgetsBorrowWithinThePoolAndRepay) {
  SystemRuntime runtime({.shards = 1});
  EventLoop& loop = runtime.loop(0);
  for (uint32_t seed = 0; seed < 20; ++seed)
    EXPECT_TRUE(run_blocking(loop, [&] { return borrow_at_random(loop, seed); })) << seed;
}

}  // namespace
}  // namespace strom::async
