// Table properties that only administrators may see stay out of lake tables, whose files every reader of the
// table can open. The first release copied them. Pure. Written down in docs/operations/security.md.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/options_dynamic.h"
#include "model/properties.h"

namespace strom::lake {

// The keys of `stored`, the map of a lake table's properties, that are copies of secret properties. A copy
// is named `fluss.KEY`, or is an entry of `own` without `prefix` ("paimon." or "iceberg."). What other
// engines have set is theirs to remove.
template <class Map>
std::vector<std::string> copied_secrets(const Map& stored, std::string_view prefix = {},
                                        const model::Properties& own = {}) {
  constexpr std::string_view kCopyPrefix = "fluss.";
  std::vector<std::string> keys;
  for (const auto& [key, value] : stored) {
    const bool prefixed = key.starts_with(kCopyPrefix);
    const std::string source = prefixed ? key.substr(kCopyPrefix.size()) : std::string(prefix) + key;
    if ((prefixed || own.contains(source)) && is_secret_property(source, value)) keys.push_back(key);
  }
  return keys;
}

}  // namespace strom::lake
