// SipHash-2-4 with 128 bits of output. Without the secret, nobody can construct two inputs that collide.
// Pure; any thread.
#pragma once

#include <array>
#include <cstdint>

#include "base/bytes.h"

namespace strom {

using Hash128 = std::array<uint64_t, 2>;

Hash128 siphash128(const Hash128& secret, ByteView bytes);

}  // namespace strom
