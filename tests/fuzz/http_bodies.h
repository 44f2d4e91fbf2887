// Target for the JSON bodies and the filters of the HTTP API.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void http_bodies(ByteView input);
std::vector<Buffer> http_body_seeds();

}  // namespace strom::fuzz
