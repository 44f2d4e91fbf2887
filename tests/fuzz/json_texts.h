// The target for the JSON parser, printer and accessors.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void json_texts(ByteView input);
std::vector<Buffer> json_text_seeds();

}  // namespace strom::fuzz
