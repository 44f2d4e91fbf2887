// Target for the recognizer of queries by key.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void key_queries(ByteView input);
std::vector<Buffer> key_query_seeds();

}  // namespace strom::fuzz
