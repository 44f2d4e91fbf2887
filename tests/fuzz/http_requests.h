// Target for what an HTTP client sends.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void http_requests(ByteView input);
std::vector<Buffer> http_request_seeds();

}  // namespace strom::fuzz
