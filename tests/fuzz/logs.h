// Targets for the files of a data directory.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

// The directory of one log: segments, indexes, writer snapshots. It is loaded or refused; what is loaded can
// be read, and is the same when it is loaded again.
void log_files(ByteView input);
std::vector<Buffer> log_file_seeds();

// Checkpoints, writer snapshots, disk.properties, journals.
void small_files(ByteView input);
std::vector<Buffer> small_file_seeds();

}  // namespace strom::fuzz
