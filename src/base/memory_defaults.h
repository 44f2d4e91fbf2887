// Defaults for the memory budgets of a server with little or much memory. Pure; any thread.
#pragma once

#include <cstdint>
#include <vector>

#include "base/options.h"

namespace strom {

// Settings that cap each of the six large budgets at a twelfth of `memory_bytes`, and that let the block
// cache grow to that share and the memtables to half of it. The rest of the memory is left for overhead and
// the page cache. Settings that follow these take precedence.
std::vector<OptionSetting> memory_defaults(uint64_t memory_bytes);

}  // namespace strom
