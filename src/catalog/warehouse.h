// Warehouse: reads the current metadata of tables in a Hadoop catalog, local or in an object store. Lives
// on: the loop that it is given. Written down in docs/formats/iceberg.md.
#pragma once

#include <functional>
#include <memory>

#include "base/object_stores.h"
#include "catalog/table_metadata.h"
#include "catalog/table_site.h"
#include "fs/file_system.h"

namespace strom::catalog {

struct LoadedTable {
  std::string file;
  TableMetadata metadata;
};

// Returns what the servers know of the table's lake at the time of the call.
using ReadRecord = std::function<async::Task<Result<model::LakeRecord>>()>;

class Warehouse {
 public:
  // Both outlive it. It starts its thread and contacts the store only when it is used.
  Warehouse(async::Runtime& runtime, async::EventLoop& loop) : runtime_(runtime), loop_(loop) {}

  // Fails with kLakeStorageNotConfigured unless the lake table descends from the registered snapshot, and
  // with kRequestTimeOut while the store is unavailable or the descent is unproven. `site` outlives the task.
  async::Task<Result<LoadedTable>> load(const TableSite& site, Snapshots snapshots, ReadRecord read_record,
                                        async::Deadline deadline);

  // Returns the file system of the site. It is reopened when the store's options change.
  async::Task<Result<std::shared_ptr<fs::FileSystem>>> files(const TableSite& site);

  // Cancels the running requests to the object store.
  void shutdown();

 private:
  async::Worker& worker();

  async::Runtime& runtime_;
  async::EventLoop& loop_;
  std::unique_ptr<async::Worker> worker_;  // It parses, so that large files do not delay the loop.
  StoreKind store_kind_ = StoreKind::kS3;
  model::Properties store_options_;
  std::shared_ptr<fs::FileSystem> store_;
};

}  // namespace strom::catalog
