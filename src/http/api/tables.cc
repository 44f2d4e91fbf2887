// GET /api/v1/databases, /api/v1/tables, and a table's definition and schemas. They need only the
// metadata store, unless the list includes usage.
#include "async/join.h"
#include "client/table_keys.h"
#include "http/api/routes.h"
#include "rpc/proto/database.pb.h"
#include "rpc/proto/status.pb.h"
#include "rpc/proto/table.pb.h"

namespace strom::http {

using async::Task;
using rpc::ApiKey;

Task<Result<std::vector<std::string>>> database_names(ApiCall& call) {
  proto::ListDatabasesRequest request;
  request.set_with_granted_tables(true);
  const auto found =
      STROM_CO_TRY(co_await call.session.call<ApiKey::kListDatabases>(std::move(request), call.deadline));
  std::vector<std::string> names(found.database_name().begin(), found.database_name().end());
  std::ranges::sort(names);
  co_return names;
}

Task<Result<std::vector<std::string>>> table_names(ApiCall& call, std::string database) {
  STROM_CO_TRY(model::validate_database_name(database));
  proto::ListTablesRequest request;
  request.set_database_name(database);
  const auto found =
      STROM_CO_TRY(co_await call.session.call<ApiKey::kListTables>(std::move(request), call.deadline));
  std::vector<std::string> names(found.table_name().begin(), found.table_name().end());
  std::ranges::sort(names);
  co_return names;
}

namespace {

constexpr size_t kConcurrentReads = 32;

Task<Result<std::vector<model::TablePath>>> find_tables(ApiCall& call) {
  const auto only = call.text("database");
  const std::string search = to_lower(call.text("search").value_or(""));
  std::vector<std::string> databases{only.value_or("")};
  if (!only) databases = STROM_CO_TRY(co_await database_names(call));
  const auto lists =
      co_await async::for_each(call.session.loop(), databases, kConcurrentReads,
                               [&](std::string name) { return table_names(call, std::move(name)); });
  std::vector<model::TablePath> paths;
  for (size_t i = 0; i < lists.size(); ++i) {
    if (!only && lists[i].code() == ErrorCode::kDatabaseNotExist) continue;  // dropped since it was listed
    if (!lists[i].ok()) co_return lists[i].error();
    for (const std::string& name : *lists[i]) {
      model::TablePath path{databases[i], name};
      if (to_lower(path.to_string()).contains(search)) paths.push_back(std::move(path));
    }
  }
  std::ranges::sort(paths);
  co_return paths;
}

// The fields that the list and the definition share.
Json summary_json(const model::TableInfo& table) {
  const model::TableOptions& options = table.options;
  const bool lake = options.lake_enabled && options.lake_format;
  return {{"database", table.path.database},
          {"table", table.path.table},
          {"kind", table.has_primary_key() ? "primary_key" : "log"},
          {"topic", json_if(table.is_topic(), options.topic.name)},
          {"comment", or_null(table.comment)},
          {"bucket_count", table.bucket_count},
          {"replication_factor", or_null(options.replication_factor)},
          {"lake_format", lake ? Json(model::to_string(*options.lake_format)) : Json()},
          {"created", table.created.value}};
}

Json list_entry_json(const model::TablePath& path, const Result<model::TableInfo>& table) {
  Json entry = summary_json(table.ok() ? *table : model::TableInfo());
  entry["partitioned"] = table.ok() && table->is_partitioned();
  if (table.ok()) return entry;
  for (Json& value : entry) value = nullptr;
  entry["database"] = path.database;
  entry["table"] = path.table;
  return entry;
}

using TableStatuses = std::map<model::TablePath, proto::PbTableStatus>;

// Covers the tables of the page. The status API has no database filter, so that case asks for all matches.
Task<TableStatuses> read_table_statuses(ApiCall& call, Page page) {
  constexpr int32_t kMaxTables = 10'000;
  constexpr async::Duration kUsageTimeout = std::chrono::seconds(3);
  const auto database = call.text("database");
  proto::GetTableStatusRequest request;
  request.set_search(call.text("search").value_or(database ? *database + "." : ""));
  request.set_offset(database ? 0 : static_cast<int32_t>(page.offset));
  request.set_limit(database ? kMaxTables : static_cast<int32_t>(page.limit));
  request.set_with_usage(true);
  const auto found =
      co_await call.session.call<ApiKey::kGetTableStatus>(std::move(request), call.within(kUsageTimeout));
  TableStatuses statuses;
  if (!found.ok()) {
    call.missing.push_back(fmt::format("No table states and sizes: {}.", found.error().message));
    co_return statuses;
  }
  for (const int32_t server : found->unreachable_servers())
    call.missing.push_back(fmt::format("No sizes from tablet server {}: it did not respond.", server));
  for (const proto::PbTableStatus& table : found->tables())
    statuses[{table.path().database_name(), table.path().table_name()}] = table;
  co_return statuses;
}

// A sum that lacks a bucket would mislead, so it is null.
Json table_usage_json(const TableStatuses& statuses, const model::TablePath& path) {
  const auto found = statuses.find(path);
  if (found == statuses.end()) return {{"state", nullptr}, {"rows", nullptr}, {"size_bytes", nullptr}};
  const proto::PbBucketCounts& counts = found->second.counts();
  const proto::PbTableUsage& usage = found->second.usage();
  const bool complete = usage.leaders() == counts.buckets();
  const std::string_view led_state = counts.under_replicated() > 0 ? "under_replicated" : "ok";
  return {{"state", counts.active_leaders() < counts.buckets() ? "leaderless" : led_state},
          {"rows", json_if(complete && !usage.has_transactions(), std::to_string(usage.rows()))},
          {"size_bytes", json_if(complete, usage.local_log_bytes() + usage.kv_bytes())}};
}

Json columns_json(const model::Schema& schema) {
  Json list = Json::array();
  for (const model::Column& column : schema.columns()) {
    list.push_back(
        {{"name", column.name},
         {"type", column.type.with_nullable(true).to_string()},
         {"nullable", column.type.nullable},
         {"comment", or_null(column.comment)},
         {"aggregate", column.agg_function ? Json(column.agg_function->type) : Json()},
         {"auto_increment", std::ranges::count(schema.auto_increment_columns(), column.name) > 0}});
  }
  return list;
}

Json properties_json(const model::Properties& properties) {
  std::map<std::string, std::string> sorted;
  for (const auto& [key, value] : properties) sorted[key] = redacted_value(key, value);
  return sorted;
}

Json table_rights_json(const ApiCall& call, const model::TablePath& path) {
  using enum auth::Operation;
  const auto table = auth::Resource::table(path);
  const bool writes = call.allows(kWrite, table);
  return {{"read", call.allows(kRead, table)},
          {"write", writes},
          {"alter", call.allows(kAlter, table)},
          {"drop", call.allows(kDrop, table)},
          {"create_partition", writes},
          {"drop_partition", writes},
          {"sync", writes}};
}

}  // namespace

ApiTask list_databases(ApiCall& call) {
  const auto names = STROM_CO_TRY(co_await database_names(call));
  Json body;
  body["databases"] = names;
  Json& creatable = body["can_create_table"] = Json::array();
  for (const std::string& name : names) {
    if (call.allows(auth::Operation::kCreate, auth::Resource::database(name))) creatable.push_back(name);
  }
  co_return body;
}

ApiTask list_tables(ApiCall& call) {
  const Page page = STROM_CO_TRY(call.page());
  const bool with_usage = STROM_CO_TRY(call.choice("usage", {"false", "true"})) == "true";
  const auto all = STROM_CO_TRY(co_await find_tables(call));
  const std::vector<model::TablePath> paths(page.of(all).begin(), page.of(all).end());
  const auto tables =
      co_await async::for_each(call.session.loop(), paths, kConcurrentReads,
                               [&](model::TablePath path) { return call.table(std::move(path)); });
  Json body = page.describe(all.size());
  Json& list = body["tables"] = Json::array();
  for (size_t i = 0; i < paths.size(); ++i) {
    list.push_back(list_entry_json(paths[i], tables[i]));
    if (!tables[i].ok() && call.missing.empty())
      call.missing.push_back(fmt::format("No details for some tables: {}.", tables[i].error().message));
  }
  TableStatuses statuses;
  if (with_usage) statuses = co_await read_table_statuses(call, page);
  for (size_t i = 0; i < paths.size(); ++i) list[i].update(table_usage_json(statuses, paths[i]));
  body["missing"] = call.missing;
  co_return body;
}

ApiTask get_table(ApiCall& call) {
  const auto table = STROM_CO_TRY(co_await call.table());
  Json prefix_key = Json::array();
  if (const auto prefixes = client::TableKeys::prefixes(table); prefixes.ok()) {
    for (const model::Column& column : prefixes->columns()) prefix_key.push_back(column.name);
  }
  Json body = summary_json(table);
  body.update({{"id", std::to_string(table.table_id.value)},
               {"modified", table.modified.value},
               {"schema_id", table.schema_id.value},
               {"columns", columns_json(table.schema)},
               {"primary_key", table.schema.primary_key()},
               {"prefix_key", std::move(prefix_key)},
               {"partition_keys", table.partition_keys},
               {"bucket_keys", table.bucket_keys},
               {"can", table_rights_json(call, table.path)},
               {"rescaled", table.is_rescaled()},
               {"options", properties_json(table.properties)},
               {"custom_properties", properties_json(table.custom_properties)}});
  co_return body;
}

ApiTask list_schemas(ApiCall& call) {
  const Page page = STROM_CO_TRY(call.page());
  const auto table = STROM_CO_TRY(co_await call.table());
  std::vector<model::SchemaId> all;
  for (int32_t id = table.schema_id.value; id > 0; --id) all.emplace_back(id);
  const std::vector<model::SchemaId> ids(page.of(all).begin(), page.of(all).end());
  const auto schemas =
      co_await async::for_each(call.session.loop(), ids, kConcurrentReads,
                               [&](model::SchemaId id) { return call.schema(table.path, id); });
  Json body = page.describe(all.size());
  Json& list = body["schemas"] = Json::array();
  for (size_t i = 0; i < ids.size(); ++i) {
    if (!schemas[i].ok()) co_return schemas[i].error();
    list.push_back({{"id", ids[i].value},
                    {"columns", columns_json(*schemas[i])},
                    {"primary_key", schemas[i]->primary_key()}});
  }
  co_return body;
}

}  // namespace strom::http
