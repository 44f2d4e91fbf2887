// Warehouse: the catalog and store of a lake format, opened from configuration. Any thread except a loop.
#pragma once

#include <memory>

#include "async/runtime.h"
#include "columnar/lake_table.h"
#include "lake/store.h"

namespace strom::client {
class Connection;
}  // namespace strom::client

namespace strom::tier {

struct Warehouse {
  std::unique_ptr<lake::Store> store;
  std::unique_ptr<columnar::Catalog> catalog;  // uses the store
  std::string endpoint = {};                   // With a path, it identifies a file. It has no secrets.
  std::string location = {};                   // It is empty if the catalog knows the warehouse by a name.
  std::optional<model::TableId> only_table = std::nullopt;  // Its credentials reach no other table.

  // Starts the cache keys of a lake table. The owner has the cluster, the table's ID and its creation time.
  std::string scope_of(const std::string& owner) const { return endpoint + " " + owner; }
};

// `options` are server configuration keys: `datalake.FORMAT.*` and those of stores. kInvalidConfig names the
// key.
Result<Warehouse> open_warehouse(async::Runtime& runtime, model::LakeFormat format,
                                 const model::Properties& options);
// The warehouse of a lake table: its catalog options as the server reports them, overridden by `options`,
// which supply the secrets.
Result<Warehouse> open_warehouse(async::Runtime& runtime, const model::TableInfo& table,
                                 const model::Properties& options);
// The same, whether or not the table's lake is enabled: it asks the server for the catalog options if `table`
// does not carry them. Only the path, properties and lake format of `table` matter, so it may be a dropped
// table. kLakeStorageNotConfigured if the table has no lake format.
Result<Warehouse> open_warehouse(async::Runtime& runtime, client::Connection& connection,
                                 const model::TableInfo& table, const model::Properties& options);
// The same for reading. Without keys for the warehouse, it uses temporary credentials for this table,
// which the server issues to the connection's user. The connection outlives the warehouse's use.
Result<Warehouse> open_warehouse_as_user(async::Runtime& runtime, client::Connection& connection,
                                         const model::TableInfo& table, const model::Properties& options);

}  // namespace strom::tier
