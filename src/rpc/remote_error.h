// Fluss's protocol carries only the code and message of an error, so a cause travels as a fixed phrase of the
// message, in every release. This is the only place that reads those phrases. Pure; any thread.
#pragma once

#include "base/result.h"

namespace strom::rpc {

// Returns the error that a server has sent, with its cause.
Error remote_error(ErrorCode code, std::string message);

}  // namespace strom::rpc
