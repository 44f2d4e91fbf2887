// Target for what an object store returns, and for the addresses that name one.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void s3_responses(ByteView input);
std::vector<Buffer> s3_response_seeds();

}  // namespace strom::fuzz
