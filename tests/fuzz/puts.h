// Targets for what a server does with the rows of primary-key tables.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

// Puts of hostile rows into tables of all formats and merge engines: what gets into the changelog can be read
// again, else the state could never be rebuilt.
void puts(ByteView input);
std::vector<Buffer> put_seeds();

// Requests and responses of STROM_PUT_IF: a skipped record logs nothing, and every other one is logged.
void conditional_puts(ByteView input);
std::vector<Buffer> conditional_put_seeds();

// Unions of two bitmaps: what comes out is one, and has both.
void bitmaps(ByteView input);
std::vector<Buffer> bitmap_seeds();

}  // namespace strom::fuzz
