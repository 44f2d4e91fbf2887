// Fuzzes the decoders of src/codec. The first byte selects the format.
#pragma once

#include "base/bytes.h"

namespace strom::fuzz {

void compressed_data(ByteView input);
std::vector<Buffer> compressed_data_seeds();

}  // namespace strom::fuzz
