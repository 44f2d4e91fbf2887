// What every server answers, whatever its role.
#include "server/admin/read_views.h"
#include "server/core/handlers.h"

namespace strom::server {

void serve_admin_apis(rpc::Dispatcher& dispatcher, Services& services) {
  serve_get_metadata(dispatcher, services);
  serve_list_databases(dispatcher, services);
  serve_database_exists(dispatcher, services);
  serve_get_database_info(dispatcher, services);
  serve_list_tables(dispatcher, services);
  serve_view_reads(dispatcher, services);
  serve_table_exists(dispatcher, services);
  serve_get_table_info(dispatcher, services);
  serve_get_table_schema(dispatcher, services);
  serve_get_lake_snapshot(dispatcher, services);
  serve_lake_record(dispatcher, services);
  serve_list_partition_infos(dispatcher, services);
  serve_get_file_system_security_token(dispatcher, services);
  serve_delegation(dispatcher, services);
  serve_describe_cluster_configs(dispatcher, services);
  serve_get_cluster_health(dispatcher, services);
  serve_statements(dispatcher, services);
  serve_list_acls(dispatcher, services);
  serve_list_users(dispatcher, services);
  serve_get_latest_kv_snapshots(dispatcher, services);
  serve_get_kv_snapshot_metadata(dispatcher, services);
}

}  // namespace strom::server
