// strom doctor --store: checks an object store or a directory, without a server.
#pragma once

#include <string>
#include <vector>

#include "cli/output/listing.h"
#include "cli/session.h"

namespace strom::app {

struct StoreToCheck {
  std::string uri;
  std::vector<std::string> configs;
  std::vector<std::string> overrides;
};

// Adds --store, --config and -D, and returns the first.
CLI::Option* add_store_to_check(CLI::App& command, StoreToCheck& store);

// Prints the outcome of each check. It fails if one has failed, and with `strict` also after a warning.
Status check_store(const StoreToCheck& store, Output output, bool strict);

}  // namespace strom::app
