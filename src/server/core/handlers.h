// Registers the handlers of this server with a shard's dispatcher: one function per API, each in a file of
// its own. Which functions are called decides what the server advertises. `services` outlives the dispatcher.
#pragma once

#include "rpc/typed.h"
#include "server/core/context.h"

namespace strom::server {

template <rpc::ApiKey kKey, class... Leading>
using ApiFunction = async::Task<Result<typename rpc::ApiMessages<kKey>::Response>> (*)(
    Leading..., typename rpc::ApiMessages<kKey>::Request);

// These serve an API with a function that runs on the connection's shard, and may take the request's context.
template <rpc::ApiKey kKey>
void serve_with(rpc::Dispatcher& dispatcher, Services& services, ApiFunction<kKey, Services&> function) {
  rpc::serve<kKey>(dispatcher, [&services, function](const rpc::RequestContext&, auto request) {
    return function(services, std::move(request));
  });
}
template <rpc::ApiKey kKey>
void serve_with(rpc::Dispatcher& dispatcher, Services& services,
                ApiFunction<kKey, Services&, rpc::RequestContext> function) {
  rpc::serve<kKey>(dispatcher, std::bind_front(function, std::ref(services)));
}

// --- data, in tablet/
void serve_produce_log(rpc::Dispatcher& dispatcher, Services& services);
void serve_fetch_log(rpc::Dispatcher& dispatcher, Services& services);
void serve_list_offsets(rpc::Dispatcher& dispatcher, Services& services);
void serve_list_table_offsets(rpc::Dispatcher& dispatcher, Services& services);
void serve_put_kv(rpc::Dispatcher& dispatcher, Services& services);
void serve_lookup(rpc::Dispatcher& dispatcher, Services& services);
void serve_prefix_lookup(rpc::Dispatcher& dispatcher, Services& services);
void serve_scan_kv(rpc::Dispatcher& dispatcher, Services& services);
void serve_limit_scan(rpc::Dispatcher& dispatcher, Services& services);
void serve_get_table_stats(rpc::Dispatcher& dispatcher, Services& services);
void serve_get_replica_status(rpc::Dispatcher& dispatcher, Services& services);  // in status/
void serve_init_writer(rpc::Dispatcher& dispatcher, Services& services);
void serve_accept_remote_loss(rpc::Dispatcher& dispatcher, Services& services);

// --- orders of the coordinator, in tablet/
void serve_notify_leader_and_isr(rpc::Dispatcher& dispatcher, Services& services);
void serve_stop_replica(rpc::Dispatcher& dispatcher, Services& services);
void serve_update_metadata(rpc::Dispatcher& dispatcher, Services& services);
void serve_notify_kv_snapshot_offset(rpc::Dispatcher& dispatcher, Services& services);
void serve_notify_remote_log_offsets(rpc::Dispatcher& dispatcher, Services& services);

// --- what every server answers from the metadata, in admin/
void serve_get_metadata(rpc::Dispatcher& dispatcher, Services& services);
void serve_list_databases(rpc::Dispatcher& dispatcher, Services& services);
void serve_database_exists(rpc::Dispatcher& dispatcher, Services& services);
void serve_get_database_info(rpc::Dispatcher& dispatcher, Services& services);
void serve_list_tables(rpc::Dispatcher& dispatcher, Services& services);
void serve_table_exists(rpc::Dispatcher& dispatcher, Services& services);
void serve_get_table_info(rpc::Dispatcher& dispatcher, Services& services);
void serve_get_table_schema(rpc::Dispatcher& dispatcher, Services& services);
void serve_list_partition_infos(rpc::Dispatcher& dispatcher, Services& services);
void serve_delegation(rpc::Dispatcher& dispatcher, Services& services);
void serve_get_file_system_security_token(rpc::Dispatcher& dispatcher, Services& services);
void serve_describe_cluster_configs(rpc::Dispatcher& dispatcher, Services& services);
void serve_get_cluster_health(rpc::Dispatcher& dispatcher, Services& services);
void serve_statements(rpc::Dispatcher& dispatcher, Services& services);
void serve_list_acls(rpc::Dispatcher& dispatcher, Services& services);
void serve_list_users(rpc::Dispatcher& dispatcher, Services& services);
void serve_get_latest_kv_snapshots(rpc::Dispatcher& dispatcher, Services& services);
void serve_get_kv_snapshot_metadata(rpc::Dispatcher& dispatcher, Services& services);

// --- what the coordinator changes, in coordinator/
void serve_create_database(rpc::Dispatcher& dispatcher, Services& services);
void serve_alter_database(rpc::Dispatcher& dispatcher, Services& services);
void serve_drop_database(rpc::Dispatcher& dispatcher, Services& services);
void serve_create_table(rpc::Dispatcher& dispatcher, Services& services);
void serve_create_group_table(rpc::Dispatcher& dispatcher, Services& services);
void serve_create_transaction_table(rpc::Dispatcher& dispatcher, Services& services);
void serve_alter_table(rpc::Dispatcher& dispatcher, Services& services);
void serve_drop_table(rpc::Dispatcher& dispatcher, Services& services);
void serve_create_partition(rpc::Dispatcher& dispatcher, Services& services);
void serve_drop_partition(rpc::Dispatcher& dispatcher, Services& services);
void serve_alter_cluster_configs(rpc::Dispatcher& dispatcher, Services& services);
void serve_adjust_isr(rpc::Dispatcher& dispatcher, Services& services);
void serve_rebalance(rpc::Dispatcher& dispatcher, Services& services);
void serve_server_tags(rpc::Dispatcher& dispatcher, Services& services);
void serve_controlled_shutdown(rpc::Dispatcher& dispatcher, Services& services);
void serve_replicas_failed(rpc::Dispatcher& dispatcher, Services& services);
void serve_elect_leader(rpc::Dispatcher& dispatcher, Services& services);
void serve_commit_kv_snapshot(rpc::Dispatcher& dispatcher, Services& services);
void serve_list_kv_snapshots(rpc::Dispatcher& dispatcher, Services& services);
void serve_remote_log_manifests(rpc::Dispatcher& dispatcher, Services& services);
void serve_delete_records(rpc::Dispatcher& dispatcher, Services& services);  // in start_offsets.cc
void serve_kv_snapshot_leases(rpc::Dispatcher& dispatcher, Services& services);
void serve_producer_offsets(rpc::Dispatcher& dispatcher, Services& services);
void serve_alter_acls(rpc::Dispatcher& dispatcher, Services& services);
void serve_alter_user(rpc::Dispatcher& dispatcher, Services& services);

// --- lake tables, in lake/
void serve_get_lake_snapshot(rpc::Dispatcher& dispatcher, Services& services);
void serve_notify_lake_table_offset(rpc::Dispatcher& dispatcher, Services& services);
void serve_lake_tiering_heartbeat(rpc::Dispatcher& dispatcher, Services& services);
void serve_commit_lake_snapshot(rpc::Dispatcher& dispatcher, Services& services);
void serve_lake_record(rpc::Dispatcher& dispatcher, Services& services);
void serve_lake_verification(rpc::Dispatcher& dispatcher, Services& services);
void serve_lake_status(rpc::Dispatcher& dispatcher, Services& services);

// All of the above, by role.
void serve_tablet_apis(rpc::Dispatcher& dispatcher, Services& services);
void serve_admin_apis(rpc::Dispatcher& dispatcher, Services& services);
void serve_coordinator_apis(rpc::Dispatcher& dispatcher, Services& services);
void serve_refills(rpc::Dispatcher& dispatcher, Services& services);

}  // namespace strom::server
