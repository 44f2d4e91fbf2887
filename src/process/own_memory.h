// The memory use by which a child process enforces its own limit. Any thread.
#pragma once

#include <cstdint>

namespace strom::process {

// Returns this process's resident memory without mapped files.
int64_t anonymous_bytes();

}  // namespace strom::process
