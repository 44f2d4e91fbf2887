// What the coordinator changes.
#include "server/coordinator/attach_table.h"
#include "server/coordinator/dropped_apis.h"
#include "server/coordinator/replacement_apis.h"
#include "server/coordinator/truncate_log.h"
#include "server/coordinator/view_apis.h"
#include "server/core/handlers.h"

namespace strom::server {

void serve_coordinator_apis(rpc::Dispatcher& dispatcher, Services& services) {
  serve_create_database(dispatcher, services);
  serve_alter_database(dispatcher, services);
  serve_drop_database(dispatcher, services);
  serve_create_table(dispatcher, services);
  serve_create_group_table(dispatcher, services);
  serve_create_transaction_table(dispatcher, services);
  serve_attach_table(dispatcher, services);
  serve_alter_table(dispatcher, services);
  serve_drop_table(dispatcher, services);
  serve_dropped_tables(dispatcher, services);
  serve_replacements(dispatcher, services);
  serve_view_changes(dispatcher, services);
  serve_create_partition(dispatcher, services);
  serve_drop_partition(dispatcher, services);
  serve_alter_cluster_configs(dispatcher, services);
  serve_adjust_isr(dispatcher, services);
  serve_rebalance(dispatcher, services);
  serve_server_tags(dispatcher, services);
  serve_controlled_shutdown(dispatcher, services);
  serve_replicas_failed(dispatcher, services);
  serve_elect_leader(dispatcher, services);
  serve_commit_kv_snapshot(dispatcher, services);
  serve_list_kv_snapshots(dispatcher, services);
  serve_remote_log_manifests(dispatcher, services);
  serve_delete_records(dispatcher, services);
  serve_truncate_log(dispatcher, services);
  serve_lake_tiering_heartbeat(dispatcher, services);
  serve_commit_lake_snapshot(dispatcher, services);
  serve_lake_status(dispatcher, services);
  serve_lake_verification(dispatcher, services);
  serve_kv_snapshot_leases(dispatcher, services);
  serve_producer_offsets(dispatcher, services);
  serve_alter_acls(dispatcher, services);
  serve_alter_user(dispatcher, services);
}

}  // namespace strom::server
