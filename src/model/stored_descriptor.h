// Parses a table descriptor that comes from the metadata store rather than from a client. Pure; any thread.
#pragma once

#include <string_view>

#include "model/table_descriptor.h"

namespace strom::model {

// As TableDescriptor::parse_json, with the looser limits of JsonSource::kStored.
Result<TableDescriptor> parse_stored_descriptor(std::string_view json);

}  // namespace strom::model
