// The target for the responses of etcd's gateway.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void etcd_responses(ByteView input);
std::vector<Buffer> etcd_response_seeds();

}  // namespace strom::fuzz
