// Finds the properties of a table that look like options, but have no effect on it. The servers store any key
// that does not start with `table.`, as Fluss does, so such a mistake is a warning and not an error. Pure;
// any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "model/table_descriptor.h"

namespace strom::model {

// Returns why the property `key` has no effect on the stored table, which may be an empty string if Strom
// does not know the key. Returns nothing if it has an effect, if Flink or a lake reads it, or if it is a
// plain label.
std::optional<std::string> reason_for_no_effect(const TableDescriptor& table, std::string_view key);

}  // namespace strom::model
