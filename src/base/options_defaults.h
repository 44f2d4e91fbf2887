// The defaults that `strom.defaults` changes: better behaviour that would break scripts written for an
// earlier release. Pure; any thread. Written down in docs/operations/upgrading.md.
#pragma once

#include <span>
#include <string_view>

#include "base/options.h"

namespace strom {

struct SwitchedDefault {
  std::string_view key;  // of a server option
  std::string_view value;
};
std::span<const SwitchedDefault> switched_defaults();

// Returns null if the switch leaves the default of this key alone.
const SwitchedDefault* find_switched_default(std::string_view key);

// Returns the value that the option has under `options` unless it is set explicitly.
std::string_view effective_default(const Options& options, const OptionRow& row);

}  // namespace strom
