// Removes the secrets of a table or database, which only administrators may read. Pure; any thread.
// Written down in docs/formats/access-control.md.
#pragma once

#include <string>
#include <vector>

#include "base/options_dynamic.h"
#include "model/properties.h"

namespace strom::server {

// Returns the keys that it removed. They are not masked, because connectors would take the mask for the
// password.
inline std::vector<std::string> remove_secrets(model::Properties& properties) {
  std::vector<std::string> keys;
  for (const auto& [key, value] : properties) {
    if (is_secret_property(key, value)) keys.push_back(key);
  }
  for (const std::string& key : keys) properties.erase(key);
  return keys;
}

}  // namespace strom::server
