// Warnings about a new or changed table: of the clients that cannot use it, and of properties that were
// probably meant to have an effect, but have none.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "model/table_descriptor.h"
#include "model/table_path.h"

namespace strom::admin {

// Returns a warning if the property `key` of the stored table looks like an option, but has no effect.
std::optional<std::string> mistaken_property_warning(const model::TableDescriptor& stored,
                                                     const std::string& key);

// Returns the warnings for a table that was created from `requested`: those of its lake, and of its
// properties.
std::vector<std::string> new_table_warnings(const model::TableDescriptor& stored,
                                            const model::TableDescriptor& requested);

// Names the clients that cannot use a table whose bucket count has changed.
std::string rescale_warning(const model::TablePath& path);

}  // namespace strom::admin
