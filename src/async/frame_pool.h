// FramePool: recycles the coroutine frames of one thread, which is cheaper than a round trip through the
// allocator. A frame may be freed on any thread. Threads without a pool, and builds with a sanitizer, use the
// allocator directly. Lives on: the stack of an event loop's thread.
#pragma once

#include <array>
#include <cstddef>

namespace strom::async {

class FramePool {
 public:
  // Larger frames are not pooled.
  static constexpr size_t kMaxFrameBytes = 2048;
  // Frames are pooled by size, in steps of kStepBytes, and each size keeps at most kBytesPerSize.
  static constexpr size_t kStepBytes = 64;
  static constexpr size_t kBytesPerSize = 32 << 10;

  // Serves the calling thread until it is destroyed. A thread has at most one pool.
  FramePool();
  FramePool(const FramePool&) = delete;
  FramePool& operator=(const FramePool&) = delete;
  ~FramePool();

  // False under a sanitizer, which must see every frame being freed.
  static bool is_enabled();
  size_t pooled_bytes() const;

  static void* allocate(size_t size);
  // `size` is what allocate() was given.
  static void free(void* frame, size_t size) noexcept;

 private:
  struct FreeFrame {
    FreeFrame* next;
  };
  struct FreeList {
    FreeFrame* first = nullptr;
    size_t bytes = 0;
  };

  std::array<FreeList, kMaxFrameBytes / kStepBytes + 1> lists_;  // by the number of steps
};

}  // namespace strom::async
