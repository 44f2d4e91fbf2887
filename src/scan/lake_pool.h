// LakePool: the warehouses and lake tables that the statements of a process have opened, with their
// manifests, schemas and footers. It checks no rights, and refreshes a table each time that it lends it.
// Calls block; any thread except the connection's loop.
#pragma once

#include <list>
#include <memory>
#include <mutex>

#include "lake/caching_store.h"
#include "lake/row_cache.h"
#include "model/lake_lineage.h"
#include "scan/source.h"
#include "tier/warehouse.h"

namespace strom::scan {

struct LentLake {
  // It is null if the catalog has no such table, and returns to the pool with its last copy.
  std::shared_ptr<columnar::LakeTable> table;
  lake::CachingStore* store = nullptr;  // It lives as long as `table`.
  model::LakeSighting seen = {};
};

class LakePool {
 public:
  LakePool(const lake::ReadCacheOptions& options, const Clock& clock)
      : cache_(options, clock),
        rows_(options.disk, options.row_bytes, lake::RowCache::Role::kQueries, clock) {}

  // Lends from the source's pool, or from a new one without a disk cache. `record` identifies the table. With
  // `even_if_disabled`, the server is asked for the catalog of a table that does not name it.
  static Result<LentLake> lend(const Source& source, const model::TableInfo& table,
                               const model::LakeRecord& record, bool even_if_disabled = false);

 private:
  struct OpenWarehouse {
    model::LakeFormat format;
    model::Properties options;
    tier::Warehouse warehouse;
  };
  struct OpenTable {
    std::shared_ptr<OpenWarehouse> warehouse;
    std::string identity;
    model::TableDescriptor descriptor;
    std::unique_ptr<lake::CachingStore> store = nullptr;
    std::unique_ptr<columnar::LakeTable> table = nullptr;
    size_t bytes = 0;
  };

  Result<std::shared_ptr<OpenWarehouse>> warehouse_of(const Source& source, const model::TableInfo& table,
                                                      bool even_if_disabled);
  Result<std::unique_ptr<OpenTable>> take(std::shared_ptr<OpenWarehouse> warehouse,
                                          const model::TableInfo& table, const model::LakeRecord& record);
  void put_back(std::unique_ptr<OpenTable> table);

  lake::ReadCache cache_;
  lake::RowCache rows_;
  std::mutex mutex_;  // guards the rest
  std::list<std::weak_ptr<OpenWarehouse>> warehouses_;
  std::list<std::unique_ptr<OpenTable>> idle_;  // The most recently used is first.
};

}  // namespace strom::scan
