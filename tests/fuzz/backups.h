// The targets for checkpoints, table descriptors and the checkpoints of a copy.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void backup_archives(ByteView input);
std::vector<Buffer> backup_archive_seeds();
void copy_checkpoints(ByteView input);
std::vector<Buffer> copy_checkpoint_seeds();

}  // namespace strom::fuzz
