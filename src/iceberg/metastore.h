// Metastore: the part of a catalog that finds a table's current metadata and swaps it. Calls block; any
// thread. Implementations: hadoop_metastore.cc, rest_metastore.cc.
#pragma once

#include <memory>

#include "columnar/dropped_tables.h"
#include "iceberg/layout.h"
#include "lake/cloud.h"
#include "model/properties.h"
#include "model/table_path.h"

namespace strom::iceberg {

// A table whose metadata names another location than the one that it is in.
struct MovedTable {
  MetadataPtr metadata;
  std::string location;  // where it is
};

class Metastore {
 public:
  virtual ~Metastore() = default;

  // The store for the table's files once it has been loaded, or null for that of the warehouse. It lives as
  // long as the metastore.
  virtual lake::Store* store_of(const model::TablePath& /*path*/) { return nullptr; }
  // kTableNotExist. `known` is an earlier result or null, and may be returned if it is still current.
  virtual Result<MetadataPtr> load(const model::TablePath& path, const MetadataPtr& known) = 0;
  // Like load(), but with fewer requests if `known` is still current. A commit must not rely on it.
  virtual Result<MetadataPtr> poll(const model::TablePath& path, const MetadataPtr& known) {
    return load(path, known);
  }
  // Creates the namespace too. False if the table exists, which may be the result of this very call.
  virtual Result<bool> create(const model::TablePath& path, const NewTable& table) = 0;
  // Deletes the table that was loaded as `current`, and its files if the catalog allows that.
  virtual Status purge(const model::TablePath& path, const Metadata& current) = 0;
  // The metastore outlives the result.
  virtual std::unique_ptr<columnar::DroppedTables> dropped_tables() = 0;
  // See columnar::Catalog::staged(). The metastore outlives the result.
  virtual std::unique_ptr<Metastore> staged(const std::string& key) = 0;
  // The new metadata, or null if another commit came first. After an error, the updates may have been applied
  // or may still be (LAKE-4).
  virtual Result<MetadataPtr> commit(const model::TablePath& path, const Metadata& base,
                                     const Updates& updates) = 0;
  // Makes `document` the table's metadata in place of `base`, and deletes the earlier versions if it can.
  // Nothing else may write to the table meanwhile. After an error, it may have succeeded, and a REST catalog
  // may be left without the table.
  virtual Status replace(const model::TablePath& path, const Metadata& base, const Json& document) = 0;
  // Returns the table if load() refuses it because of its location.
  virtual Result<std::optional<MovedTable>> find_moved(const model::TablePath& /*path*/) {
    return std::optional<MovedTable>();
  }
};

// Neither makes a request. kInvalidConfig names the key.
Result<std::unique_ptr<Metastore>> open_hadoop_metastore(const model::Properties& options,
                                                         lake::Store& store);
Result<std::unique_ptr<Metastore>> open_rest_metastore(const model::Properties& options, lake::Store& store,
                                                       std::shared_ptr<lake::Cloud> cloud,
                                                       webclient::HttpClient http);

}  // namespace strom::iceberg
