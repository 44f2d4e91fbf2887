// The targets for the stored state of transactions.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

// A row of the internal table. If it is accepted, its transaction must end, and its rows be readable again.
void transaction_rows(ByteView input);
std::vector<Buffer> transaction_row_seeds();

// A log's file `loss-offset`.
void loss_offsets(ByteView input);
std::vector<Buffer> loss_offset_seeds();

}  // namespace strom::fuzz
