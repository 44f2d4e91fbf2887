// Users' CSV and JSON files, through decoding, inference and conversion.
#pragma once

#include <vector>

#include "base/bytes.h"

namespace strom::fuzz {

void input_files(ByteView input);
std::vector<Buffer> input_file_seeds();

}  // namespace strom::fuzz
