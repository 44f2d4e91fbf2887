#include "server/metadata/metadata_reader.h"

#include <algorithm>

#include "coordinator/read_nodes.h"
#include "coordinator/registrations.h"
#include "model/node_paths.h"

namespace strom::server {

using async::Task;
using coordinator::read_node;
using metastore::Metastore;
using model::TablePath;
namespace node_paths = model::node_paths;

namespace {

constexpr async::Duration kSwitchAwaitedFor = std::chrono::seconds(5);
constexpr async::Duration kSwitchPoll = std::chrono::milliseconds(10);

Error no_database(const std::string& name) {
  return make_error(ErrorCode::kDatabaseNotExist, "database {} does not exist", name);
}
Error no_table(const TablePath& path) {
  return make_error(ErrorCode::kTableNotExist, "table {} does not exist", path);
}

// Names come from clients and become parts of node paths: what can't be a name is the name of nothing.
bool may_exist(const TablePath& path) { return path.validate().ok(); }
bool may_exist(const std::string& partition_name) {
  return !partition_name.empty() && partition_name.find('/') == std::string::npos;
}

// Empty when there is no such table.
Task<Result<std::string>> read_table_node(Metastore& store, TablePath path) {
  if (!may_exist(path)) co_return std::string();
  co_return co_await read_node(store, node_paths::table(path));
}

Task<Result<model::SchemaId>> newest_schema(Metastore& store, TablePath path) {
  const auto ids = STROM_CO_TRY(co_await coordinator::numbered_children(store, node_paths::schemas(path)));
  if (ids.empty()) co_return make_error(ErrorCode::kSchemaNotExist, "table {} has no schema", path);
  co_return model::SchemaId(static_cast<int32_t>(*std::max_element(ids.begin(), ids.end())));
}

}  // namespace

Task<Result<std::vector<std::string>>> list_databases(Metastore& store) {
  co_return co_await store.children(std::string(node_paths::kDatabases));
}

Task<Result<model::DatabaseRegistration>> read_database(Metastore& store, std::string name) {
  if (!model::validate_database_name(name).ok()) co_return no_database(name);
  auto text = STROM_CO_TRY(co_await read_node(store, node_paths::database(name)));
  if (text.empty()) co_return no_database(name);
  co_return model::DatabaseRegistration::parse_json(text);
}

Task<Result<bool>> database_exists(Metastore& store, std::string name) {
  if (!model::validate_database_name(name).ok()) co_return false;
  auto text = STROM_CO_TRY(co_await read_node(store, node_paths::database(name)));
  co_return !text.empty();
}

Task<Result<std::vector<std::string>>> list_tables(Metastore& store, async::EventLoop& loop,
                                                   std::string database) {
  if (!STROM_CO_TRY(co_await database_exists(store, database))) co_return no_database(database);
  auto names = STROM_CO_TRY(co_await store.children(node_paths::tables(database)));
  std::vector<std::string> paths;
  for (const std::string& name : names) paths.push_back(node_paths::table({database, name}));
  const auto nodes = STROM_CO_TRY(co_await coordinator::read_nodes(store, loop, std::move(paths)));
  std::vector<std::string> tables;
  for (size_t i = 0; i < names.size(); ++i) {
    if (model::successor_number(names[i])) continue;
    if (!nodes[i].empty() || STROM_CO_TRY(co_await await_switch(store, loop, {database, names[i]})))
      tables.push_back(std::move(names[i]));
  }
  co_return tables;
}

// The node is also empty for a moment during a drop.
Task<Result<bool>> await_switch(Metastore& store, async::EventLoop& loop, TablePath path) {
  const async::Instant limit = loop.now() + kSwitchAwaitedFor;
  while (may_exist(path)) {
    const auto node = STROM_CO_TRY(co_await store.get(node_paths::table(path)));
    if (!node || !node->data.empty() || loop.now() >= limit) co_return node && !node->data.empty();
    co_await async::sleep_for(loop, kSwitchPoll);
  }
  co_return false;
}

Task<Result<bool>> table_exists(Metastore& store, TablePath path) {
  auto text = STROM_CO_TRY(co_await read_table_node(store, path));
  co_return !text.empty();
}

Task<Result<std::shared_ptr<const model::TableInfo>>> read_table(Metastore& store, TablePath path) {
  auto text = STROM_CO_TRY(co_await read_table_node(store, path));
  if (text.empty()) co_return no_table(path);
  auto registration = STROM_CO_TRY(model::TableRegistration::parse_json(text));
  auto schema = STROM_CO_TRY(co_await read_schema(store, path, std::nullopt));
  auto table = STROM_CO_TRY(model::make_table_info(path, registration, std::move(schema)));
  co_return std::make_shared<const model::TableInfo>(std::move(table));
}

Task<Result<model::SchemaInfo>> read_schema(Metastore& store, TablePath path,
                                            std::optional<model::SchemaId> id) {
  if (!STROM_CO_TRY(co_await table_exists(store, path))) co_return no_table(path);
  if (!id) id = STROM_CO_TRY(co_await newest_schema(store, path));
  auto text = STROM_CO_TRY(co_await read_node(store, node_paths::schema(path, *id)));
  if (text.empty()) co_return make_error(ErrorCode::kSchemaNotExist, "table {} has no schema {}", path, *id);
  auto schema = model::Schema::parse_json(text);
  if (!schema.ok()) {
    co_return make_error(ErrorCode::kUnknownServerError, "failed to read schema {} of table {}: {}", *id,
                         path, schema.error().message);
  }
  co_return model::SchemaInfo{*id, std::move(*schema)};
}

Task<Result<std::map<model::SchemaId, std::shared_ptr<const model::Schema>>>> read_schemas(Metastore& store,
                                                                                           TablePath path) {
  std::map<model::SchemaId, std::shared_ptr<const model::Schema>> schemas;
  const model::SchemaId newest = STROM_CO_TRY(co_await newest_schema(store, path));
  for (int32_t id = 1; id <= newest.value; ++id) {
    auto found = STROM_CO_TRY(co_await read_schema(store, path, model::SchemaId(id)));
    schemas[found.id] = std::make_shared<const model::Schema>(std::move(found.schema));
  }
  co_return schemas;
}

Task<Result<std::map<std::string, model::PartitionRegistration>>> read_partitions(Metastore& store,
                                                                                  async::EventLoop& loop,
                                                                                  TablePath path) {
  std::map<std::string, model::PartitionRegistration> partitions;
  if (!may_exist(path)) co_return partitions;
  auto names = STROM_CO_TRY(co_await store.children(node_paths::partitions(path)));
  std::vector<std::string> paths;
  for (const std::string& name : names) paths.push_back(node_paths::partition(path, name));
  const auto nodes = STROM_CO_TRY(co_await coordinator::read_nodes(store, loop, std::move(paths)));
  for (size_t i = 0; i < names.size(); ++i) {
    if (nodes[i].empty()) continue;
    partitions.emplace(names[i], STROM_CO_TRY(model::PartitionRegistration::parse_json(nodes[i])));
  }
  co_return partitions;
}

Task<Result<std::optional<model::PartitionRegistration>>> read_partition(Metastore& store, TablePath path,
                                                                         std::string name) {
  if (!may_exist(path) || !may_exist(name)) co_return std::nullopt;
  auto text = STROM_CO_TRY(co_await read_node(store, node_paths::partition(path, name)));
  if (text.empty()) co_return std::nullopt;
  co_return STROM_CO_TRY(model::PartitionRegistration::parse_json(text));
}

Task<Result<std::optional<model::CoordinatorAddress>>> read_coordinator(Metastore& store) {
  const auto text = STROM_CO_TRY(co_await read_node(store, std::string(node_paths::kActiveCoordinator)));
  if (text.empty()) co_return std::nullopt;
  co_return STROM_CO_TRY(model::CoordinatorAddress::parse_json(text));
}

Task<Result<RegisteredServers>> read_servers(Metastore& store) {
  RegisteredServers servers;
  servers.coordinator = STROM_CO_TRY(co_await read_coordinator(store));
  servers.tablet_servers = STROM_CO_TRY(co_await coordinator::read_registrations(store)).admitted;
  co_return servers;
}

}  // namespace strom::server
