#include "cli/crash_report.h"

#include <array>
#include <atomic>
#include <csignal>
#include <ctime>

#include <cxxabi.h>
#include <execinfo.h>
#include <fmt/format.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "async/signal_stack.h"
#include "cli/version.h"

#ifdef STROM_BACKTRACE_HEADER
#include STROM_BACKTRACE_HEADER
#endif

namespace strom::app {
namespace {

constexpr int kMaxFrames = 64;
// Demangling allocates, which deadlocks after a crash inside the allocator. SIGALRM then ends the process.
constexpr unsigned kReportTimeoutSeconds = 10;

template <class... Args>
void write_crash_line(fmt::format_string<Args...> format, Args&&... args) {
  std::array<char, 400> line{};
  char* end = fmt::format_to_n(line.data(), line.size() - 1, format, std::forward<Args>(args)...).out;
  *end++ = '\n';
  (void)!::write(STDERR_FILENO, line.data(), end - line.data());
}

#ifdef STROM_BACKTRACE_HEADER
void write_frame(void* /*data*/, uintptr_t address, const char* symbol, uintptr_t start, uintptr_t /*size*/) {
  if (symbol == nullptr) return write_crash_line("    at {:#x}", address);
  const char* readable = abi::__cxa_demangle(symbol, nullptr, nullptr, nullptr);
  write_crash_line("    at {:#x} {:.300} +{:#x}", address, readable != nullptr ? readable : symbol,
                   address - start);
}

void write_frames(void* const* frames, int count) {
  constexpr auto kIgnore = [](void*, const char*, int) {};
  backtrace_state* symbols = backtrace_create_state(nullptr, 0, kIgnore, nullptr);
  for (int i = 0; i < count; ++i) {
    // A return address can be the first byte of the next function, so look up the byte before it.
    const uintptr_t address = reinterpret_cast<uintptr_t>(frames[i]) - 1;
    if (symbols == nullptr || backtrace_syminfo(symbols, address, write_frame, kIgnore, nullptr) == 0)
      write_frame(nullptr, address, nullptr, 0, 0);
  }
}
#else
void write_frames(void* const* frames, int count) { ::backtrace_symbols_fd(frames, count, STDERR_FILENO); }
#endif

void on_fatal_signal(int signal, siginfo_t* info, void* /*context*/) {
  static std::atomic_flag reporting;
  while (reporting.test_and_set()) ::pause();  // another thread reports, and ends the process
  // The default action of a signal does not end process 1, which has to exit by itself.
  const bool is_process_1 = ::getpid() == 1;
  if (is_process_1) ::signal(SIGALRM, [](int number) { ::_exit(128 + number); });
  ::alarm(kReportTimeoutSeconds);
  std::array<char, 17> thread{};
  ::prctl(PR_GET_NAME, thread.data());
  write_crash_line(
      "fatal signal received signal=SIG{} address={} thread={} version={} unix_time={} commit={}",
      ::sigabbrev_np(signal), info->si_code > 0 ? info->si_addr : nullptr, thread.data(), STROM_VERSION,
      std::time(nullptr), build_commit());
  std::array<void*, kMaxFrames> frames{};
  write_frames(frames.data(), ::backtrace(frames.data(), kMaxFrames));
  if (is_process_1) ::_exit(128 + signal);
  ::signal(signal, SIG_DFL);
  ::raise(signal);  // delivered when the handler returns
}

}  // namespace

void report_fatal_signals() {
  // NOLINTNEXTLINE(misc-redundant-expression): They differ in a sanitized build.
  if (__has_feature(address_sanitizer) || __has_feature(thread_sanitizer)) return;  // they report more
  static const async::SignalStack kMainThreadStack;
  void* frame = nullptr;
  ::backtrace(&frame, 1);  // the first call loads the unwinder, which a signal handler must not do
  constexpr std::array kFatal = {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT, SIGTRAP};
  struct sigaction action{};
  action.sa_sigaction = on_fatal_signal;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  for (const int signal : kFatal) sigaddset(&action.sa_mask, signal);
  for (const int signal : kFatal) ::sigaction(signal, &action, nullptr);
}

}  // namespace strom::app
