// Defaults for the memory budgets of a server with little memory. Pure; any thread.
#pragma once

#include <cstdint>
#include <vector>

#include "base/options.h"

namespace strom {

// Settings that cap each of the six large budgets at a twelfth of `memory_bytes`; none if the catalogue's
// defaults are smaller. The rest of the memory is left for overhead and the page cache. Settings that follow
// these take precedence.
std::vector<OptionSetting> memory_defaults(uint64_t memory_bytes);

}  // namespace strom
