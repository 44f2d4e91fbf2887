#include "async/frame_pool.h"

#include <algorithm>
#include <random>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "async/task.h"
#include "base/bytes.h"

namespace strom::async {
namespace {

TEST(FramePool, TasksReuseFrames) {
  FramePool pool;
  for (int i = 0; i < 3; ++i) {
    // A task on the heap keeps the compiler from eliding its frame.
    auto task = std::make_unique<Task<int>>(ready(i));
    EXPECT_EQ(pool.pooled_bytes(), 0u);
    task.reset();
    EXPECT_EQ(pool.pooled_bytes() > 0, FramePool::is_enabled());
  }
}

// Frames of random sizes, half of them from a thread without a pool, never overlap.
TEST(FramePool, LiveFramesKeepTheirBytes) {
  std::mt19937 random(1);
  std::vector<MutableBytes> live;
  const auto allocate = [&] {
    const size_t size = 16 + random() % (FramePool::kMaxFrameBytes + 200);
    live.emplace_back(static_cast<uint8_t*>(FramePool::allocate(size)), size);
    std::ranges::fill(live.back(), static_cast<uint8_t>(size));
  };
  std::thread([&] {
    for (int i = 0; i < 1000; ++i) allocate();
  }).join();
  FramePool pool;
  for (int step = 0; !live.empty(); ++step) {
    if (step < 1000) allocate();
    std::swap(live[random() % live.size()], live.back());
    const MutableBytes frame = live.back();
    live.pop_back();
    ASSERT_EQ(std::ranges::count(frame, static_cast<uint8_t>(frame.size())), std::ssize(frame));
    FramePool::free(frame.data(), frame.size());
  }
}

TEST(FramePool, KeepsABoundedAmount) {
  FramePool pool;
  std::vector<void*> frames(1000);
  for (void*& frame : frames) frame = FramePool::allocate(256);
  for (void* frame : frames) FramePool::free(frame, 256);
  EXPECT_EQ(pool.pooled_bytes(), FramePool::is_enabled() ? FramePool::kBytesPerSize : 0);
}

}  // namespace
}  // namespace strom::async
