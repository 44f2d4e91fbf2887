#include "cli/stop_signals.h"

#include <array>

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/logging.h"

namespace strom::app {
namespace {

constexpr int kStartupGraceMs = 2000;

sigset_t stop_signal_set() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  return signals;
}

// Shells and container runtimes report the same status for a process that the signal killed.
void exit_for_signal(int number) { ::_exit(128 + number); }

}  // namespace

void end_process_1_on_stop_signals() {
  if (::getpid() != 1) return;
  std::signal(SIGTERM, exit_for_signal);
  std::signal(SIGINT, exit_for_signal);
  const sigset_t signals = stop_signal_set();
  ::pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
}

void hold_stop_signals_for_exec() {
  const sigset_t signals = stop_signal_set();
  if (::getpid() == 1) ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

sigset_t block_stop_signals() {
  const sigset_t signals = stop_signal_set();
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
  return signals;
}

StartupGuard::StartupGuard(const sigset_t& signals)
    : signals_(::signalfd(-1, &signals, SFD_CLOEXEC)), started_(::eventfd(0, EFD_CLOEXEC)) {
  // Without file descriptors, the startup is about to fail with a better message.
  if (signals_.get() >= 0 && started_.get() >= 0) thread_.submit([this] { watch(); });
}

StartupGuard::~StartupGuard() { ::eventfd_write(started_.get(), 1); }

void StartupGuard::watch() const {
  std::array<pollfd, 2> events{{{started_.get(), POLLIN, 0}, {signals_.get(), POLLIN, 0}}};
  while (::poll(events.data(), events.size(), -1) < 0 && errno == EINTR) {
  }
  if (::poll(events.data(), 1, kStartupGraceMs) > 0) return;
  sigset_t pending;
  ::sigpending(&pending);
  const int number = sigismember(&pending, SIGTERM) == 1 ? SIGTERM : SIGINT;
  log_info("server", "stopping during startup signal={}", number);
  flush_log();
  // To systemd, death by the signal is a clean stop, whereas an exit status is a failure.
  const sigset_t signals = stop_signal_set();
  std::signal(number, SIG_DFL);
  ::pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
  exit_for_signal(number);
}

}  // namespace strom::app
