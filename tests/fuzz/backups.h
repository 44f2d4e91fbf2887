// The target for checkpoints and table descriptors.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void backup_archives(ByteView input);
std::vector<Buffer> backup_archive_seeds();

}  // namespace strom::fuzz
