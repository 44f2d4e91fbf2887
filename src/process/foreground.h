// Runs a program on behalf of this process, for a caller that would execute it but must know how it ends.
// Runs on: the main thread, once.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"

namespace strom::process {

struct ForegroundExit {
  int status = 0;        // For a signal, this is 128 plus its number.
  bool stopped = false;  // This process had received a signal that asks it to stop.
};

// Blocks until the program ends. It inherits the standard streams and the environment, receives this
// process's SIGTERM, SIGINT, SIGHUP and SIGQUIT, and is killed if this process dies.
Result<ForegroundExit> run_in_foreground(std::vector<std::string> command);

}  // namespace strom::process
