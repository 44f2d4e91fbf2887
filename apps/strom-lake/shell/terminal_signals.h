// TerminalSignals: handles the signals that cancel a statement, and the shell's resized window and resumed
// job. At most one exists at a time. Any thread.
#pragma once

#include <csignal>
#include <map>

#include "sql/sql_engine.h"

namespace strom::app {

class TerminalSignals {
 public:
  enum class Mode : uint8_t { kShell, kScript };

  // SIGINT interrupts the statement of `engine`, which outlives this object. In a script, SIGTERM counts as
  // SIGINT, and the same signal ends the process if it arrives again.
  TerminalSignals(sql::SqlEngine& engine, Mode mode);
  ~TerminalSignals();
  TerminalSignals(const TerminalSignals&) = delete;
  TerminalSignals& operator=(const TerminalSignals&) = delete;

  // Whether SIGINT, SIGWINCH or SIGCONT has arrived since it was last taken.
  static bool pending(int signal);
  static bool take(int signal);
  // Waits until `fd` is readable, which returns true, or until one of the signals arrives.
  static bool wait_for_input(int fd);
  // Ends the process by the signal that stopped a script, if there was one, so that its parent sees the
  // cause. No TerminalSignals may exist.
  static void raise_deferred();

 private:
  std::map<int, struct sigaction> previous_;
};

}  // namespace strom::app
