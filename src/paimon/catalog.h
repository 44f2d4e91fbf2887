// The entry point of the Paimon format.
#pragma once

#include <memory>

#include "columnar/lake_table.h"
#include "lake/store.h"

namespace strom::paimon {

// `options` are the `datalake.paimon.*` keys without that prefix. kInvalidConfig names the key. `store`
// outlives the catalog.
Result<std::unique_ptr<columnar::Catalog>> open_catalog(const model::Properties& options, lake::Store& store);

}  // namespace strom::paimon
