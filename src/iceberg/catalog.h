// The entry point of the Iceberg format.
#pragma once

#include <memory>

#include "columnar/lake_table.h"
#include "lake/store.h"

namespace strom::iceberg {

// `options` are the `datalake.iceberg.*` keys without that prefix. kInvalidConfig names the key. `store`
// outlives the catalog.
Result<std::unique_ptr<columnar::Catalog>> open_catalog(const model::Properties& options, lake::Store& store);

}  // namespace strom::iceberg
