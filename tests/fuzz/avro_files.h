// Target for Avro container files.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void avro_files(ByteView input);
std::vector<Buffer> avro_file_seeds();

}  // namespace strom::fuzz
