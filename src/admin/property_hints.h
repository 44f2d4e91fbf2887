// Warnings about custom properties that were probably meant as table options.
#pragma once

#include <optional>
#include <string>

namespace strom::admin {

// Returns a warning if `key` is a Kafka topic setting, or resembles a property that has an effect. The
// servers store any key that does not start with `table.`, so they cannot report such a mistake.
std::optional<std::string> mistaken_property_warning(const std::string& key);

}  // namespace strom::admin
