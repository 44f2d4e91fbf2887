// MetadataReader: databases, tables, schemas and partitions as the metadata store has them: the truth that
// admin requests read on every server, so that what was just created is found. Lives on: the home shard.
// Upstream counterpart: coordinator/MetadataManager (its reading half).
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "async/event_loop.h"
#include "async/task.h"
#include "metastore/metastore.h"
#include "model/assignment.h"
#include "model/registration.h"
#include "model/server_registration.h"
#include "model/table_info.h"

namespace strom::server {

// All fail with kLogStorage or kNetwork when the store can't be read, and with kUnknownServerError when a
// node is damaged.
async::Task<Result<std::vector<std::string>>> list_databases(metastore::Metastore& store);
// kDatabaseNotExist.
async::Task<Result<model::DatabaseRegistration>> read_database(metastore::Metastore& store, std::string name);
async::Task<Result<bool>> database_exists(metastore::Metastore& store, std::string name);
// Names of tables, sorted. kDatabaseNotExist.
async::Task<Result<std::vector<std::string>>> list_tables(metastore::Metastore& store, async::EventLoop& loop,
                                                          std::string database);
async::Task<Result<bool>> table_exists(metastore::Metastore& store, model::TablePath path);
// Like table_exists(), but waits a few seconds while a switch leaves the name without a table.
async::Task<Result<bool>> await_switch(metastore::Metastore& store, async::EventLoop& loop,
                                       model::TablePath path);
// With the newest schema. kTableNotExist.
async::Task<Result<std::shared_ptr<const model::TableInfo>>> read_table(metastore::Metastore& store,
                                                                        model::TablePath path);
// `id`: nothing for the newest. kTableNotExist when the table is gone, kSchemaNotExist for an unknown id.
async::Task<Result<model::SchemaInfo>> read_schema(metastore::Metastore& store, model::TablePath path,
                                                   std::optional<model::SchemaId> id);
// All schemas that the table has and had. kTableNotExist.
async::Task<Result<std::map<model::SchemaId, std::shared_ptr<const model::Schema>>>> read_schemas(
    metastore::Metastore& store, model::TablePath path);
// By partition name.
async::Task<Result<std::map<std::string, model::PartitionRegistration>>> read_partitions(
    metastore::Metastore& store, async::EventLoop& loop, model::TablePath path);
// Nothing when there is no such partition.
async::Task<Result<std::optional<model::PartitionRegistration>>> read_partition(metastore::Metastore& store,
                                                                                model::TablePath path,
                                                                                std::string name);

// Nothing while none leads.
async::Task<Result<std::optional<model::CoordinatorAddress>>> read_coordinator(metastore::Metastore& store);
// The servers that are registered, with the coordinator that leads. What the coordinator tells is newer.
struct RegisteredServers {
  std::optional<model::CoordinatorAddress> coordinator;
  std::map<model::ServerId, model::TabletServerRegistration> tablet_servers;
};
async::Task<Result<RegisteredServers>> read_servers(metastore::Metastore& store);

}  // namespace strom::server
