// The target for what ingest reads from PostgreSQL, and for what it stores about it.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void postgres_inputs(ByteView input);
std::vector<Buffer> postgres_input_seeds();

}  // namespace strom::fuzz
