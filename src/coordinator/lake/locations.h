// Keeps table owners from choosing where a tiering worker, with its own credentials, writes and deletes
// files. Pure. Written down in docs/operations/security.md.
#pragma once

#include "base/options.h"
#include "model/table_descriptor.h"

namespace strom::coordinator {

// With authorizer.enabled, kInvalidConfig for a property that moves lake files, unless `previous` has
// it.
Status check_lake_locations(const Options& options, const model::TableDescriptor& previous,
                            const model::TableDescriptor& next);

}  // namespace strom::coordinator
