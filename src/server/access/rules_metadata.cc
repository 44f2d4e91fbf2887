// Access rules of the requests that name databases and tables by name, or list them.
#include "base/display_text.h"
#include "base/options_dynamic.h"
#include "model/database_descriptor.h"
#include "model/stored_descriptor.h"
#include "rpc/proto/access.pb.h"
#include "rpc/proto/cluster.pb.h"
#include "rpc/proto/database.pb.h"
#include "rpc/proto/ingest.pb.h"
#include "rpc/proto/lake.pb.h"
#include "rpc/proto/lake_record.pb.h"
#include "rpc/proto/lake_removal.pb.h"
#include "rpc/proto/log.pb.h"
#include "rpc/proto/metadata.pb.h"
#include "rpc/proto/snapshot.pb.h"
#include "rpc/proto/table.pb.h"
#include "rpc/proto/truncate_log.pb.h"
#include "rpc/proto/view.pb.h"
#include "server/access/guard.h"
#include "server/access/secret_properties.h"
#include "server/convert/names.h"
#include "server/metadata/dynamic_options.h"
#include "server/metadata/metadata_reader.h"

namespace strom::server {

using async::Task;
using auth::Resource;

namespace {

template <class Path>
Resource table_resource(const Path& path) {
  return Resource::table({path.database_name(), path.table_name()});
}

// The resource of the API's row, as the request names it.
template <class Request>
Resource named_resource(const GuardedCall& call, const Request& request) {
  if constexpr (requires { request.table_path(); }) {
    if (call.row.permission.resource == rpc::Resource::kTable) return table_resource(request.table_path());
    return Resource::database(request.table_path().database_name());
  } else {
    return Resource::database(request.database_name());
  }
}

template <class Request>
Task<rpc::Response> guard_named(GuardedCall call) {
  STROM_CO_TRY(call.require(named_resource(call, STROM_CO_TRY(rpc::parse_message<Request>(call.body)))));
  co_return co_await call.pass();
}

// What the session may not describe does not exist for it. Flink's catalog needs the default database.
template <class Request, class Response>
Task<rpc::Response> guard_exists(GuardedCall call) {
  const Resource resource = named_resource(call, STROM_CO_TRY(rpc::parse_message<Request>(call.body)));
  if (resource == Resource::database("fluss") || call.allows(resource)) co_return co_await call.pass();
  Response response;
  response.set_exists(false);
  co_return rpc::reply(response);
}

Task<rpc::Response> guard_list_databases(GuardedCall call) {
  auto request = STROM_CO_TRY(rpc::parse_message<proto::ListDatabasesRequest>(call.body));
  std::vector<model::TablePath> granted;
  if (request.with_granted_tables()) granted = call.access().grants(call.session(), call.operation()).tables;
  const bool shows_all = request.with_granted_tables() && call.allows_every_table();
  auto response = STROM_CO_TRY(co_await call.ask<proto::ListDatabasesResponse>(std::move(request)));
  const auto hidden = [&call](const std::string& name) { return !call.allows(Resource::database(name)); };
  erase_entries(*response.mutable_database_name(), [&](const std::string& name) {
    return !shows_all && hidden(name) &&
           !std::ranges::binary_search(granted, name, {}, &model::TablePath::database);
  });
  erase_entries(*response.mutable_database_summary(),
                [&](const auto& one) { return hidden(one.database_name()); });
  co_return rpc::reply(response);
}

Task<rpc::Response> guard_list_tables(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::ListTablesRequest>(call.body));
  auto response = STROM_CO_TRY(co_await call.ask<proto::ListTablesResponse>(request));
  const auto table = [&](const std::string& name) {
    return Resource::table({request.database_name(), name});
  };
  const auto hidden = [&](const std::string& name) { return !call.allows(table(name)); };
  erase_entries(*response.mutable_table_name(), hidden);
  erase_entries(*response.mutable_outlines(), [&](const auto& outline) { return hidden(outline.name()); });
  for (proto::PbTableOutline& outline : *response.mutable_outlines())
    outline.set_read_denied(
        !call.access().allows(call.session(), auth::Operation::kRead, table(outline.name())));
  co_return rpc::reply(response);
}

Task<rpc::Response> guard_list_views(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::ListViewsRequest>(call.body));
  auto response = STROM_CO_TRY(co_await call.ask<proto::ListViewsResponse>(request));
  erase_entries(*response.mutable_views(), [&](const proto::PbView& view) {
    return !call.allows(Resource::table({request.database_name(), view.name()}));
  });
  co_return rpc::reply(response);
}

Task<rpc::Response> guard_create_table(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::CreateTableRequest>(call.body));
  STROM_CO_TRY(call.require(named_resource(call, request)));
  if (request.has_successor_of())
    STROM_CO_TRY(call.require(table_resource(request.table_path()), auth::Operation::kDrop));
  co_return co_await call.pass();
}

Task<rpc::Response> guard_create_view(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::CreateViewRequest>(call.body));
  STROM_CO_TRY(call.require(named_resource(call, request)));
  if (request.replace())
    STROM_CO_TRY(call.require(table_resource(request.table_path()), auth::Operation::kDrop));
  co_return co_await call.pass();
}

bool may_see_secrets(const GuardedCall& call, std::string_view json) {
  const bool has_none = !is_secret_setting(json, "") && !json.contains("://");
  return has_none || call.access().allows(call.session(), auth::Operation::kAll, Resource::cluster());
}

Status remove_table_secrets(const GuardedCall& call, std::string& json) {
  if (may_see_secrets(call, json)) return {};
  model::TableDescriptor descriptor = STROM_TRY(model::parse_stored_descriptor(json));
  const bool changed = !remove_secrets(descriptor.properties).empty();
  if (!remove_secrets(descriptor.custom_properties).empty() || changed) json = descriptor.to_json();
  return {};
}

Task<rpc::Response> guard_table_info(GuardedCall call) {
  auto request = STROM_CO_TRY(rpc::parse_message<proto::GetTableInfoRequest>(call.body));
  STROM_CO_TRY(call.require(named_resource(call, request)));
  auto response = STROM_CO_TRY(co_await call.ask<proto::GetTableInfoResponse>(std::move(request)));
  STROM_CO_TRY(remove_table_secrets(call, *response.mutable_table_json()));
  co_return rpc::reply(response);
}

Task<rpc::Response> guard_database_info(GuardedCall call) {
  auto request = STROM_CO_TRY(rpc::parse_message<proto::GetDatabaseInfoRequest>(call.body));
  STROM_CO_TRY(call.require(named_resource(call, request)));
  auto response = STROM_CO_TRY(co_await call.ask<proto::GetDatabaseInfoResponse>(std::move(request)));
  if (!may_see_secrets(call, response.database_json())) {
    auto descriptor = STROM_CO_TRY(model::DatabaseDescriptor::parse_json(response.database_json()));
    if (!remove_secrets(descriptor.custom_properties).empty())
      response.set_database_json(descriptor.to_json());
  }
  co_return rpc::reply(response);
}

Task<rpc::Response> guard_metadata(GuardedCall call) {
  auto request = STROM_CO_TRY(rpc::parse_message<proto::MetadataRequest>(call.body));
  const auto hidden_path = [&call](const auto& path) { return !call.allows(table_resource(path)); };
  const auto hidden_table = [&call](model::TableId table) {
    const model::TablePath* path = call.tables.path_of(table);
    return path != nullptr && !call.allows(Resource::table(*path));
  };
  erase_entries(*request.mutable_table_path(), hidden_path);
  erase_entries(*request.mutable_partitions_path(), hidden_path);
  // The handler finds a partition ID in this shard's cache, or else only among the tables that are left.
  erase_entries(*request.mutable_partitions_id(), [&](int64_t id) {
    const auto known = call.services.metadata().find_partition(model::PartitionId(id));
    return known && hidden_table(known->first);
  });
  auto response = STROM_CO_TRY(co_await call.ask<proto::MetadataResponse>(std::move(request)));
  erase_entries(*response.mutable_partition_metadata(),
                [&](const auto& partition) { return hidden_table(model::TableId(partition.table_id())); });
  for (auto& table : *response.mutable_table_metadata()) {
    STROM_CO_TRY(remove_table_secrets(call, *table.mutable_table_json()));
  }
  co_return rpc::reply(response);
}

// A writer ID is not tied to a table, and each write is checked again.
Task<rpc::Response> guard_init_writer(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::InitWriterRequest>(call.body));
  const auto& paths = request.table_path();
  if (paths.empty())
    co_return call.deny("INIT_WRITER is not authorized without a table; name the tables to be written");
  if (std::none_of(paths.begin(), paths.end(),
                   [&](const auto& path) { return call.allows(table_resource(path)); })) {
    STROM_CO_TRY(call.require(table_resource(paths[0])));
  }
  co_return co_await call.pass();
}

// Whoever can set a password or name a super user can become one.
Task<rpc::Response> guard_cluster_configs(GuardedCall call) {
  STROM_CO_TRY(call.require(Resource::cluster()));
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::AlterClusterConfigsRequest>(call.body));
  for (const auto& change : request.alter_configs()) {
    if (!is_security_option(change.config_key())) continue;
    co_return call.deny(fmt::format("{} is not authorized to change the option {}; only a super user may",
                                    call.session().principal(), excerpt(change.config_key())));
  }
  co_return co_await call.pass();
}

Result<bool> removal_needs_drop(Home& home) { return home.options->current().get(option::kRemovalNeedsDrop); }

Task<rpc::Response> guard_drop_partition(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::DropPartitionRequest>(call.body));
  const Resource resource = table_resource(request.table_path());
  STROM_CO_TRY(call.require(resource));
  if (STROM_CO_TRY(co_await call.services.home(removal_needs_drop)))
    STROM_CO_TRY(call.require(resource, auth::Operation::kDrop));
  co_return co_await call.pass();
}

// The count of a removal reveals what its predicate matches. Emptying a log table is like dropping it.
Task<rpc::Response> guard_lake_removal(GuardedCall call) {
  using Request = proto::LakeRemoveRequest;
  const auto request = STROM_CO_TRY(rpc::parse_message<Request>(call.body));
  const Resource resource = table_resource(request.table_path());
  STROM_CO_TRY(call.require(resource));
  if (request.action() != Request::CHECK && request.action() != Request::START)
    co_return co_await call.pass();
  if (request.has_predicate()) STROM_CO_TRY(call.require(resource, auth::Operation::kRead));
  // The empty name matches all rows of an unpartitioned table.
  const bool names_partition = !request.partition().empty();
  const bool is_partial = names_partition || request.has_predicate();
  if (is_partial && !STROM_CO_TRY(co_await call.services.home(removal_needs_drop)))
    co_return co_await call.pass();
  const auto read = [path = table_path(request.table_path())](Home& home) {
    return read_table(home.metastore, path);
  };
  const auto table = STROM_CO_TRY(co_await call.services.home(read));
  if (names_partition || !table->has_primary_key() || table->table_id.value != request.table_id())
    STROM_CO_TRY(call.require(resource, auth::Operation::kDrop));
  co_return co_await call.pass();
}

// For handlers whose check depends on stored state.
Task<rpc::Response> checked_by_handler(GuardedCall call) { return call.pass(); }

}  // namespace

void add_metadata_rules(AccessRules& rules) {
  using enum rpc::ApiKey;
  rules[kDropDatabase] = guard_named<proto::DropDatabaseRequest>;
  rules[kAlterDatabase] = guard_named<proto::AlterDatabaseRequest>;
  rules[kCreateTable] = guard_create_table;
  rules[kAlterTable] = guard_named<proto::AlterTableRequest>;
  rules[kDropTable] = guard_named<proto::DropTableRequest>;
  rules[kGetTableSchema] = guard_named<proto::GetTableSchemaRequest>;
  rules[kListPartitionInfos] = guard_named<proto::ListPartitionInfosRequest>;
  rules[kCreatePartition] = guard_named<proto::CreatePartitionRequest>;
  rules[kDropPartition] = guard_drop_partition;
  rules[kPurgeRows] = guard_named<proto::PurgeRowsRequest>;
  rules[kTruncateLog] = guard_named<proto::TruncateLogRequest>;
  rules[kGetLatestKvSnapshots] = guard_named<proto::GetLatestKvSnapshotsRequest>;
  rules[kGetLakeSnapshot] = guard_named<proto::GetLakeSnapshotRequest>;
  rules[kLakePause] = guard_named<proto::LakePauseRequest>;
  rules[kLakeRecord] = guard_named<proto::LakeRecordRequest>;
  rules[kLakeRemove] = guard_lake_removal;
  rules[kLakeVerify] = guard_named<proto::LakeVerifyRequest>;
  rules[kLakeSync] = guard_named<proto::LakeSyncRequest>;
  rules[kCheckRead] = guard_named<proto::CheckReadRequest>;
  rules[kIngestWarning] = guard_named<proto::IngestWarningRequest>;
  rules[kDatabaseExists] = guard_exists<proto::DatabaseExistsRequest, proto::DatabaseExistsResponse>;
  rules[kTableExists] = guard_exists<proto::TableExistsRequest, proto::TableExistsResponse>;
  rules[kListDatabases] = guard_list_databases;
  rules[kListTables] = guard_list_tables;
  rules[kCreateView] = guard_create_view;
  rules[kDropView] = guard_named<proto::DropViewRequest>;
  rules[kGetView] = guard_named<proto::GetViewRequest>;
  rules[kListViews] = guard_list_views;
  rules[kGetDatabaseInfo] = guard_database_info;
  rules[kGetTableInfo] = guard_table_info;
  rules[kGetMetadata] = guard_metadata;
  rules[kInitWriter] = guard_init_writer;
  rules[kAlterClusterConfigs] = guard_cluster_configs;
  for (const rpc::ApiKey key : {kCreateAcls, kListAcls, kDropAcls, kAlterUser, kGetFileSystemSecurityToken,
                                kReadRegistry, kAlterRegistry}) {
    rules[key] = checked_by_handler;
  }
}

}  // namespace strom::server
