#include "terminal_signals.h"

#include <array>
#include <atomic>
#include <cerrno>
#include <cstdio>

#include <poll.h>
#include <sys/eventfd.h>

#include "base/check.h"

namespace strom::app {

namespace {

std::atomic<sql::SqlEngine*> signalled_engine = nullptr;
std::array<std::atomic<bool>, NSIG> arrived_signals{};
// Any thread may run the handler, so this descriptor wakes the one that waits for input. It is never closed,
// because a handler may still be using it.
std::atomic<int> signal_wakeup = -1;
std::atomic<int> deferred_signal = 0;

void on_terminal_signal(int signal) {
  const int saved = errno;
  if (signal == SIGTERM) signal = SIGINT;
  arrived_signals[static_cast<size_t>(signal)] = true;
  if (sql::SqlEngine* engine = signalled_engine; engine != nullptr && signal == SIGINT) engine->interrupt();
  ::eventfd_write(signal_wakeup, 1);
  errno = saved;
}

void on_script_signal(int signal) {
  deferred_signal = signal;
  on_terminal_signal(signal);
}

}  // namespace

TerminalSignals::TerminalSignals(sql::SqlEngine& engine, Mode mode) {
  const sql::SqlEngine* other = signalled_engine.exchange(&engine);
  STROM_CHECK(other == nullptr, "the terminal's signals are already handled");
  if (signal_wakeup < 0) signal_wakeup = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  struct sigaction action{};
  action.sa_handler = mode == Mode::kShell ? on_terminal_signal : on_script_signal;
  action.sa_flags = static_cast<int>(mode == Mode::kShell ? SA_RESTART : SA_RESTART | SA_RESETHAND);
  for (const int signal :
       mode == Mode::kShell ? std::vector{SIGINT, SIGWINCH, SIGCONT} : std::vector{SIGINT, SIGTERM}) {
    ::sigaction(signal, nullptr, &previous_[signal]);
    if (mode == Mode::kShell || previous_[signal].sa_handler != SIG_IGN)
      ::sigaction(signal, &action, nullptr);
  }
}

TerminalSignals::~TerminalSignals() {
  for (const auto& [signal, action] : previous_) ::sigaction(signal, &action, nullptr);
  signalled_engine = nullptr;
}

bool TerminalSignals::pending(int signal) { return arrived_signals[static_cast<size_t>(signal)]; }

bool TerminalSignals::take(int signal) {
  return arrived_signals[static_cast<size_t>(signal)].exchange(false);
}

void TerminalSignals::raise_deferred() {
  const int signal = deferred_signal;
  if (signal == 0) return;
  std::fflush(nullptr);
  std::raise(signal);
}

bool TerminalSignals::wait_for_input(int fd) {
  std::array<pollfd, 2> watched{{{.fd = fd, .events = POLLIN}, {.fd = signal_wakeup, .events = POLLIN}}};
  if (::poll(watched.data(), watched.size(), -1) < 0) return errno != EINTR;
  eventfd_t count = 0;
  return watched[1].revents == 0 || ::eventfd_read(signal_wakeup, &count) != 0;
}

}  // namespace strom::app
