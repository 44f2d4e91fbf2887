// Files in $TMPDIR that have no name, so that a crash leaves nothing behind.
#pragma once

#include "base/result.h"

namespace strom::columnar {

// A descriptor for reading and writing, which the caller closes.
Result<int> open_temporary_file();

}  // namespace strom::columnar
