// SIGTERM and SIGINT, the signals that stop a long-running command.
//
// Linux discards a signal for process 1 of a PID namespace, such as a container's main process, unless that
// process blocks or handles it. No command may therefore rely on the default action.
#pragma once

#include <csignal>

#include "async/thread_worker.h"
#include "process/descriptor.h"

namespace strom::app {

// Makes the signals end process 1 as they end any other process. main() calls this first.
void end_process_1_on_stop_signals();

// Keeps the signals pending for process 1 across an exec, until the new program calls the function above.
void hold_stop_signals_for_exec();

// Blocks the signals for sigwait() and returns them; ignores SIGPIPE. To be called before any thread starts,
// since threads inherit the mask.
sigset_t block_stop_signals();

// Bounds the time for which a command that is still starting leaves a blocked stop signal pending. If this
// object outlives a signal by two seconds, the process ends without a graceful shutdown, as after kill -9.
// Otherwise the signal stays pending for the command.
class StartupGuard {
 public:
  // `signals` is the result of block_stop_signals().
  explicit StartupGuard(const sigset_t& signals);
  ~StartupGuard();

 private:
  void watch() const;

  const process::Descriptor signals_;
  const process::Descriptor started_;
  async::ThreadWorker thread_{1, "startup-guard"};
};

}  // namespace strom::app
