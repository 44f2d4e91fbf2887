// Targets for consumer groups: the requests of members and administrators, and the stored rows.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

// A sequence of requests for one group. Whatever they do to it, its rows must be readable again.
void group_requests(ByteView input);
std::vector<Buffer> group_request_seeds();

// A row of the internal table, or a consumer's subscription or assignment.
void group_rows(ByteView input);
std::vector<Buffer> group_row_seeds();

}  // namespace strom::fuzz
