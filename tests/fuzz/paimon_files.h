// Target for the metadata files of a Paimon table.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void paimon_files(ByteView input);
std::vector<Buffer> paimon_file_seeds();

}  // namespace strom::fuzz
