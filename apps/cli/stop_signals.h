// The signals that stop a long-running command.
#pragma once

#include <csignal>

namespace strom::app {

// Blocks SIGTERM and SIGINT for sigwait() and returns them; ignores SIGPIPE. To be called before any thread
// starts, since threads inherit the mask.
inline sigset_t block_stop_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
  return signals;
}

}  // namespace strom::app
