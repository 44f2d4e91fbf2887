// Targets for the two streams that `strom proxy` follows, and for the profiles file.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void proxy_streams(ByteView input);
std::vector<Buffer> proxy_stream_seeds();

void profile_files(ByteView input);
std::vector<Buffer> profile_file_seeds();

}  // namespace strom::fuzz
