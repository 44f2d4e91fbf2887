// Targets for what a Flight SQL client sends, and for the messages of the SQL sandbox.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void query_requests(ByteView input);
std::vector<Buffer> query_request_seeds();

void worker_frames(ByteView input);
std::vector<Buffer> worker_frame_seeds();

}  // namespace strom::fuzz
