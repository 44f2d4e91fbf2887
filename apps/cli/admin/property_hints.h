// Warnings about custom properties that were probably meant as table options.
#pragma once

#include <string>

namespace strom::app {

// Warns on stderr if `key` is a Kafka topic setting, or resembles a property that has an effect. The servers
// store any key that does not start with `table.`, so they cannot report such a mistake.
void warn_of_mistaken_property(const std::string& key);

}  // namespace strom::app
