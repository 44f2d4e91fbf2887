// Backup copies and restores of Paimon tables; lake/table_copies.h has the contracts. Manifests name files
// relative to the table's directory, so only schemas and snapshots are written again. Calls block. Format:
// docs/formats/lake-copies.md.
#pragma once

#include "lake/table_copies.h"

namespace strom::paimon {

inline constexpr const char* kCopyConsumer = "consumer-strom-copy";

// `root_of` returns the directory of the table with a name in the catalog. `store` outlives the result.
std::unique_ptr<lake::TableCopies> open_copies(lake::Store& store,
                                               std::function<std::string(const model::TablePath&)> root_of);

}  // namespace strom::paimon
