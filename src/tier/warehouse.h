// Warehouse: the catalog and store of a lake format, opened from configuration. Any thread except a loop.
#pragma once

#include <memory>

#include "async/runtime.h"
#include "columnar/lake_table.h"
#include "lake/store.h"

namespace strom::tier {

struct Warehouse {
  std::unique_ptr<lake::Store> store;
  std::unique_ptr<columnar::Catalog> catalog;  // uses the store
};

// `options` are server configuration keys: `datalake.FORMAT.*` and `s3.*`. kInvalidConfig names the key.
Result<Warehouse> open_warehouse(async::Runtime& runtime, model::LakeFormat format,
                                 const model::Properties& options);
// The warehouse of a lake table: its catalog options as the server reports them, overridden by `options`,
// which supply the secrets.
Result<Warehouse> open_warehouse(async::Runtime& runtime, const model::TableInfo& table,
                                 const model::Properties& options);

}  // namespace strom::tier
