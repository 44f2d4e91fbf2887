// The target for strom.etcd.members, and for the text of a store generation.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void member_lists(ByteView input);
std::vector<Buffer> member_list_seeds();

}  // namespace strom::fuzz
