// SignalStack: an alternate signal stack for the current thread, so that the crash handler also runs after a
// stack overflow. Lives on: the stack of the thread that it serves.
#pragma once

#include <csignal>
#include <cstddef>

#include <sys/mman.h>

namespace strom::async {

class SignalStack {
 public:
  SignalStack() {
    stack_t current{};
    if (::sigaltstack(nullptr, &current) != 0 || current.ss_flags != SS_DISABLE) return;  // a sanitizer's
    memory_ = ::mmap(nullptr, kBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    const stack_t stack{.ss_sp = memory_, .ss_size = kBytes};
    if (memory_ != MAP_FAILED) ::sigaltstack(&stack, nullptr);
  }
  SignalStack(const SignalStack&) = delete;
  SignalStack& operator=(const SignalStack&) = delete;
  ~SignalStack() {
    if (memory_ == MAP_FAILED) return;
    const stack_t none{.ss_flags = SS_DISABLE};
    ::sigaltstack(&none, nullptr);
    ::munmap(memory_, kBytes);
  }

 private:
  static constexpr size_t kBytes = 256 << 10;  // not resident until a handler runs
  void* memory_ = MAP_FAILED;
};

}  // namespace strom::async
