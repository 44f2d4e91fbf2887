// Finds and reads the profiles file, and checks that other users can neither change it nor read its
// passwords.
#pragma once

#include <optional>

#include "cli/login/profiles.h"

namespace strom::app {

// The profile `name`, with absolute paths, and with Fluss's keys translated into the names of the flags. An
// empty name asks for the profile `default`, which need not exist.
Result<std::optional<Profile>> load_profile(const std::string& name);

}  // namespace strom::app
