// Targets for the values and the queries that a client of the PostgreSQL port sends.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void postgres_values(ByteView input);
std::vector<Buffer> postgres_value_seeds();

void postgres_queries(ByteView input);
std::vector<Buffer> postgres_query_seeds();

}  // namespace strom::fuzz
