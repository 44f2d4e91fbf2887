// The limits of the transfer budget and the window of concurrent steps, in virtual time.
#include "fs/transfer_budget.h"

#include <gtest/gtest.h>

#include "async/join.h"
#include "async/runtime_testing.h"
#include "fs/concurrent.h"

namespace strom::fs {
namespace {

using async::Deadline;
using async::Task;
using namespace std::chrono_literals;

TEST(TransferBudgetTest, EachPriorityLeavesAShareToTheOther) {
  const auto budget = TransferBudget::create(100);
  EXPECT_FALSE(budget->try_reserve(76, Priority::kBulk));
  EXPECT_FALSE(budget->try_reserve(51, Priority::kReadAhead));
  std::optional<Lease> bulk = budget->try_reserve(75, Priority::kBulk);
  EXPECT_FALSE(budget->try_reserve(26, Priority::kReadAhead));
  const std::optional<Lease> ahead = budget->try_reserve(25, Priority::kReadAhead);
  EXPECT_EQ(budget->usage().leased_bytes, 100U);
  bulk = Lease();
  EXPECT_EQ(budget->usage().leased_bytes, 25U);
}

Task<void> wait_in_line(async::EventLoop& loop) {
  const auto budget = TransferBudget::create(100);
  std::optional<Lease> first = budget->try_reserve(50, Priority::kBulk);
  auto impatient = async::start(loop, budget->reserve(loop, 50, Priority::kBulk, Deadline::after(loop, 1s)));
  auto small = async::start(loop, budget->reserve(loop, 10, Priority::kBulk, {}));
  auto oversized = async::start(loop, budget->reserve(loop, 500, Priority::kBulk, {}));
  EXPECT_FALSE(small.done());
  EXPECT_FALSE(budget->try_reserve(1, Priority::kBulk));
  const bool was_granted = (co_await impatient.join()).has_value();
  EXPECT_FALSE(was_granted);
  (void)co_await small.join();
  EXPECT_FALSE(oversized.done());
  first.reset();
  const std::optional<Lease> granted = co_await oversized.join();
  EXPECT_EQ(budget->usage().leased_bytes, 500U);
}

TEST(TransferBudgetTest, WaitersAreServedInOrderAndNoneIsTooLarge) {
  const auto test = async::make_test_runtime("simulated", 1);
  test->run([&] { return wait_in_line(test->runtime().loop(0)); });
}

Task<void> hold_random_buffers(async::Runtime& runtime, std::shared_ptr<TransferBudget> budget) {
  async::EventLoop& loop = runtime.loop(0);
  std::vector<std::pair<SharedBuffer, uint8_t>> held;
  for (int step = 0; step < 300; ++step) {
    const Priority priority = runtime.random() % 2 == 0 ? Priority::kBulk : Priority::kReadAhead;
    if (auto lease = budget->try_reserve((1 + runtime.random() % 4) << 17, priority)) {
      held.emplace_back(budget->buffer_for(loop, *std::move(lease)), static_cast<uint8_t>(step));
      held.back().first.data()[0] = held.back().second;
    } else if (!held.empty()) {
      held.erase(held.begin() + static_cast<ptrdiff_t>(runtime.random() % held.size()));
    }
    uint64_t bytes = 0;
    for (const auto& [buffer, mark] : held) {
      EXPECT_EQ(buffer.data()[0], mark) << "the buffer was handed out twice";
      bytes += buffer.size();
    }
    EXPECT_EQ(budget->usage().leased_bytes, bytes);
    co_await async::sleep_until(loop, async::Deadline::after(loop, 50ms));
  }
  held.clear();
  co_await async::sleep_until(loop, async::Deadline::after(loop, 5s));
}

TEST(TransferBudgetTest, RandomBuffersStayWithinTheBudgetAndAreFreedWhenIdle) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    SCOPED_TRACE(seed);
    const auto test = async::make_test_runtime("simulated", 1, seed);
    const auto budget = TransferBudget::create(uint64_t{4} << 20);
    test->run([&] { return hold_random_buffers(test->runtime(), budget); });
    EXPECT_LE(budget->usage().peak_bytes, budget->total_bytes());
    EXPECT_EQ(budget->usage().leased_bytes + budget->usage().idle_bytes, 0U);
  }
}

// Step 0 lasts until it is cancelled, and step 5 fails.
Task<Status> numbered_step(async::EventLoop& loop, size_t& started, size_t index, Deadline deadline) {
  EXPECT_EQ(index, started++);
  co_await async::sleep_until(loop, index == 0 ? deadline : deadline.earlier(loop.now() + 1ms));
  if (index == 0 || index == 5) co_return make_error(ErrorCode::kStorage, "step {}", index);
  co_return Status();
}

Task<void> run_numbered_steps(async::EventLoop& loop) {
  size_t started = 0;
  const Status done = co_await run_until_error(
      loop, 100, 2, {}, std::bind_front(numbered_step, std::ref(loop), std::ref(started)));
  EXPECT_EQ(done.ok() ? std::string() : done.error().message, "step 5");
  EXPECT_EQ(started, 6U);
}

TEST(ConcurrentStepsTest, PassASlowStepAndEndAtTheFirstError) {
  const auto test = async::make_test_runtime("simulated", 1);
  test->run([&] { return run_numbered_steps(test->runtime().loop(0)); });
}

Task<void> write_while_copies_wait(FileSystem& files, async::EventLoop& loop) {
  Semaphore::Permit only_thread = co_await files.budget()->bulk_threads().acquire(loop, {});
  const std::string path = files.root() + "/small";
  auto copy = async::start(loop, files.upload(loop, {path, path + "-copy"}));
  auto read_ahead = async::start(loop, files.prefetch_range(loop, path, 1, 2));
  (co_await files.write(loop, path, Buffer(3))).value();
  co_await async::sleep_until(loop, async::Deadline::after(loop, 1s));
  EXPECT_FALSE(copy.done());
  EXPECT_FALSE(read_ahead.done());
  only_thread.reset();
  const Buffer range = (co_await read_ahead.join()).value();
  EXPECT_EQ(range.size(), 2U);
  const Content copied = (co_await copy.join()).value();
  EXPECT_EQ(copied.size, 3U);
}

TEST(TransferBudgetTest, CopiesAndReadAheadInADirectoryLeaveAThreadToSmallFiles) {
  const auto test = async::make_test_runtime("simulated", 1);
  const auto files = open_file_system(test->runtime(), test->directory()).value();
  files->use_budget(TransferBudget::create(TransferBudget::kDefaultBytes, 2));
  test->run([&] { return write_while_copies_wait(*files, test->runtime().loop(0)); });
}

}  // namespace
}  // namespace strom::fs
