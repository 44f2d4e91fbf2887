// Writes a stack trace to standard error when the process receives a fatal signal.
#pragma once

namespace strom::app {

// Call once, on the main thread. The signal still ends the process, with a core dump if those are enabled.
void report_fatal_signals();

}  // namespace strom::app
