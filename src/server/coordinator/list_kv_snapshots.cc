// LIST_KV_SNAPSHOTS: all snapshots of a table or partition whose files are needed: the newest and the leased.
#include "rpc/proto/snapshot.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

async::Task<Result<proto::ListKvSnapshotsResponse>> list_at_home(
    coordinator::Remote& remote, model::TableId table, std::optional<model::PartitionId> partition) {
  const coordinator::Buckets* buckets = STROM_CO_TRY(remote.buckets(table, partition));
  proto::ListKvSnapshotsResponse response;
  response.set_table_id(table.value);
  if (partition) response.set_partition_id(partition->value);
  for (const auto& [id, bucket] : *buckets) {
    for (const model::KvSnapshotNode& snapshot : bucket.snapshots) {
      proto::PbKvSnapshot& entry = *response.add_active_snapshots();
      entry.set_bucket_id(id.value);
      entry.set_snapshot_id(snapshot.id);
    }
  }
  co_return response;
}

}  // namespace

void serve_list_kv_snapshots(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kListKvSnapshots>(
      dispatcher, [&services](rpc::RequestContext, proto::ListKvSnapshotsRequest request) {
        return on_coordinator(
            services, [table = model::TableId(request.table_id()), partition = partition_id(request)](
                          coordinator::Remote& remote) { return list_at_home(remote, table, partition); });
      });
}

}  // namespace strom::server
