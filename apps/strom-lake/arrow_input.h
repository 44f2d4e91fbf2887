// The readers of Arrow IPC, Parquet and compressed files for `append`, `upsert`, `delete` and `table create`.
#pragma once

#include "cli/load/input_file.h"

namespace strom::app {

const ArrowReaders& arrow_input_readers();

}  // namespace strom::app
