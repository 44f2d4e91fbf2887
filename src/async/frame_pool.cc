#include "async/frame_pool.h"

#include <new>
#include <utility>

#include "base/check.h"

namespace strom::async {
namespace {

#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer) || __has_feature(memory_sanitizer)
constexpr bool kPoolsFrames = false;
#else
constexpr bool kPoolsFrames = true;
#endif

constinit thread_local FramePool* current_frame_pool = nullptr;

size_t steps_of(size_t size) { return (size + FramePool::kStepBytes - 1) / FramePool::kStepBytes; }

}  // namespace

FramePool::FramePool() {
  STROM_CHECK(current_frame_pool == nullptr, "this thread has a frame pool already");
  current_frame_pool = this;
}

FramePool::~FramePool() {
  current_frame_pool = nullptr;
  for (size_t steps = 0; steps < lists_.size(); ++steps) {
    for (FreeFrame* frame = lists_[steps].first; frame != nullptr;)
      ::operator delete(std::exchange(frame, frame->next), steps * kStepBytes);
  }
}

bool FramePool::is_enabled() { return kPoolsFrames; }

size_t FramePool::pooled_bytes() const {
  size_t bytes = 0;
  for (const FreeList& list : lists_) bytes += list.bytes;
  return bytes;
}

// The size is rounded up on threads without a pool too, since the frame may end in the pool of another.
void* FramePool::allocate(size_t size) {
  if (!kPoolsFrames || size > kMaxFrameBytes) return ::operator new(size);
  const size_t steps = steps_of(size);
  FramePool* const pool = current_frame_pool;
  if (pool == nullptr || pool->lists_[steps].first == nullptr) return ::operator new(steps * kStepBytes);
  FreeList& list = pool->lists_[steps];
  list.bytes -= steps * kStepBytes;
  return std::exchange(list.first, list.first->next);
}

void FramePool::free(void* frame, size_t size) noexcept {
  if (!kPoolsFrames || size > kMaxFrameBytes) return ::operator delete(frame, size);
  const size_t steps = steps_of(size);
  const size_t bytes = steps * kStepBytes;
  FramePool* const pool = current_frame_pool;
  if (pool == nullptr || pool->lists_[steps].bytes + bytes > kBytesPerSize)
    return ::operator delete(frame, bytes);
  FreeList& list = pool->lists_[steps];
  list.bytes += bytes;
  list.first = new (frame) FreeFrame{list.first};
}

}  // namespace strom::async
