// The routes under /api/v1, and their handlers. docs/openapi.json specifies each under the same name. Lives
// on: the HTTP loop.
#pragma once

#include "http/api/call.h"
#include "http/router.h"

namespace strom::serve {
class UserConnections;
}  // namespace strom::serve

namespace strom::http {

// The references outlive the router's last request.
void add_api_routes(Router& router, const serve::Host& host, async::EventLoop& loop,
                    serve::UserConnections& users);

using ApiTask = async::Task<Result<Json>>;

// cluster.cc
ApiTask get_session(ApiCall& call);
ApiTask get_cluster(ApiCall& call);
ApiTask get_traffic(ApiCall& call);
ApiTask get_costs(ApiCall& call);
ApiTask get_config(ApiCall& call);
// records.cc
ApiTask list_records(ApiCall& call);
ApiTask produce_record(ApiCall& call);
// pipelines.cc
ApiTask list_pipelines(ApiCall& call);
// pipeline_changes.cc
ApiTask create_pipeline(ApiCall& call);
ApiTask control_pipeline(ApiCall& call);
ApiTask drop_pipeline(ApiCall& call);
// mirrors.cc
ApiTask promote_targets(ApiCall& call);
// subjects.cc
ApiTask list_subjects(ApiCall& call);
ApiTask get_subject(ApiCall& call);
// group_changes.cc
ApiTask reset_group(ApiCall& call);
ApiTask delete_group(ApiCall& call);
// groups.cc
ApiTask list_groups(ApiCall& call);
ApiTask get_group(ApiCall& call);
// The parameter is required, but may be empty, as a group's ID may.
Result<std::string> group_id_parameter(const ApiCall& call);
// rebalance.cc
ApiTask get_rebalance(ApiCall& call);
ApiTask start_rebalance(ApiCall& call);
ApiTask cancel_rebalance(ApiCall& call);
// access.cc
ApiTask list_users(ApiCall& call);
ApiTask list_acls(ApiCall& call);
// access_changes.cc
ApiTask create_user(ApiCall& call);
ApiTask set_password(ApiCall& call);
ApiTask drop_user(ApiCall& call);
ApiTask grant_acls(ApiCall& call);
ApiTask revoke_acls(ApiCall& call);
// clients.cc
ApiTask list_clients(ApiCall& call);
// statements.cc
ApiTask list_statements(ApiCall& call);
ApiTask cancel_statement(ApiCall& call);
// findings.cc
ApiTask list_findings(ApiCall& call);
// engines.cc
ApiTask list_engines(ApiCall& call);
// tables.cc; the first two return the sorted names that the user may see.
async::Task<Result<std::vector<std::string>>> database_names(ApiCall& call);
async::Task<Result<std::vector<std::string>>> table_names(ApiCall& call, std::string database);
ApiTask list_databases(ApiCall& call);
ApiTask list_tables(ApiCall& call);
ApiTask get_table(ApiCall& call);
ApiTask list_schemas(ApiCall& call);
// views.cc
ApiTask list_views(ApiCall& call);
// partitions.cc
ApiTask list_partitions(ApiCall& call);
// table_options.cc
ApiTask list_table_options(ApiCall& call);
// table_changes.cc
ApiTask create_database(ApiCall& call);
ApiTask create_table(ApiCall& call);
ApiTask alter_table(ApiCall& call);
ApiTask create_partition(ApiCall& call);
ApiTask drop_partition(ApiCall& call);
ApiTask start_sync(ApiCall& call);
// dropped_tables.cc
ApiTask drop_table(ApiCall& call);
ApiTask list_dropped_tables(ApiCall& call);
ApiTask undrop_table(ApiCall& call);
ApiTask purge_table(ApiCall& call);
// replacements.cc
ApiTask list_replacements(ApiCall& call);
ApiTask undo_replacement(ApiCall& call);
// buckets.cc
ApiTask list_buckets(ApiCall& call);
// storage.cc
ApiTask get_storage(ApiCall& call);
// rows.cc
ApiTask list_rows(ApiCall& call);
// kv_rows.cc
ApiTask scan_rows(ApiCall& call);
ApiTask lookup_rows(ApiCall& call);

}  // namespace strom::http
