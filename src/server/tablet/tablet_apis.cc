#include "server/core/handlers.h"
#include "server/tablet/indexes.h"
#include "server/tablet/produce_record.h"
#include "server/tablet/source_positions.h"

namespace strom::server {

void serve_tablet_apis(rpc::Dispatcher& dispatcher, Services& services) {
  serve_produce_log(dispatcher, services);
  serve_produce_record(dispatcher, services);
  serve_fetch_log(dispatcher, services);
  serve_list_offsets(dispatcher, services);
  serve_list_table_offsets(dispatcher, services);
  serve_put_kv(dispatcher, services);
  serve_source_positions(dispatcher, services);
  serve_lookup(dispatcher, services);
  serve_prefix_lookup(dispatcher, services);
  serve_indexes(dispatcher, services);
  serve_scan_kv(dispatcher, services);
  serve_limit_scan(dispatcher, services);
  serve_get_table_stats(dispatcher, services);
  serve_get_replica_status(dispatcher, services);
  serve_init_writer(dispatcher, services);
  serve_accept_remote_loss(dispatcher, services);
  serve_notify_leader_and_isr(dispatcher, services);
  serve_stop_replica(dispatcher, services);
  serve_update_metadata(dispatcher, services);
  serve_notify_kv_snapshot_offset(dispatcher, services);
  serve_notify_lake_table_offset(dispatcher, services);
  serve_notify_remote_log_offsets(dispatcher, services);
}

}  // namespace strom::server
