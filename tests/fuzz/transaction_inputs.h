// The target for the stored rows of transactional IDs.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

// A row of the internal table. If it is accepted, its transaction must end, and its rows be readable again.
void transaction_rows(ByteView input);
std::vector<Buffer> transaction_row_seeds();

}  // namespace strom::fuzz
