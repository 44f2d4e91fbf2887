// Target for the metadata files of an Iceberg table.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void iceberg_metadata(ByteView input);
std::vector<Buffer> iceberg_metadata_seeds();

}  // namespace strom::fuzz
