// Target for the files of the lake cache.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void lake_cache(ByteView input);
std::vector<Buffer> lake_cache_seeds();
void key_segment(ByteView input);
std::vector<Buffer> key_segment_seeds();

}  // namespace strom::fuzz
