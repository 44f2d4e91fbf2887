// The readers of Arrow IPC, Parquet and compressed files for `append`, `upsert`, `delete` and `table create`.
#pragma once

#include "load/input_file.h"

namespace strom::app {

const load::ArrowReaders& arrow_input_readers();

}  // namespace strom::app
