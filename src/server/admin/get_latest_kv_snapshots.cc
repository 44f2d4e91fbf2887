// GET_LATEST_KV_SNAPSHOTS: the newest snapshot of each bucket of a primary-key table or one of its
// partitions.
#include "coordinator/load.h"
#include "coordinator/read_nodes.h"
#include "kv/schemas.h"
#include "rpc/proto/snapshot.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"
#include "server/metadata/metadata_reader.h"

namespace strom::server {

using async::Task;

namespace {

Status check_request(const model::TableInfo& table, bool has_partition) {
  if (!table.has_primary_key()) {
    return make_error(ErrorCode::kNonPrimaryKeyTable, "table {} has no primary key, so it has no snapshots",
                      table.path);
  }
  if (has_partition && !table.is_partitioned()) {
    return make_error(ErrorCode::kTableNotPartitioned,
                      "table {} is not partitioned, but the request specifies a partition", table.path);
  }
  if (!has_partition && table.is_partitioned()) {
    return make_error(ErrorCode::kPartitionNotExists, "table {} is partitioned: specify a partition",
                      table.path);
  }
  return {};
}

// The least KvSnapshotNode::widened_to of a snapshot that clients with the newest schema can read.
Task<Result<model::SchemaId>> read_widened_to(metastore::Metastore& store,
                                              std::shared_ptr<const model::TableInfo> table) {
  if (table->schema_id == model::SchemaId(1)) co_return table->schema_id;
  auto schemas = STROM_CO_TRY(co_await read_schemas(store, table->path));
  schemas.try_emplace(table->schema_id, table, &table->schema);
  co_return kv::Schemas(std::move(schemas)).widened_to();
}

Task<Result<proto::GetLatestKvSnapshotsResponse>> read_latest(metastore::Metastore& store,
                                                              async::EventLoop& loop, model::TablePath path,
                                                              std::optional<std::string> partition_name) {
  const auto table = STROM_CO_TRY(co_await read_table(store, path));
  STROM_CO_TRY(check_request(*table, partition_name.has_value()));
  proto::GetLatestKvSnapshotsResponse response;
  response.set_table_id(table->table_id.value);
  std::optional<model::PartitionId> partition_id;
  int32_t bucket_count = table->bucket_count;
  if (partition_name) {
    auto partition = STROM_CO_TRY(co_await read_partition(store, path, *partition_name));
    if (!partition) {
      co_return make_error(ErrorCode::kPartitionNotExists, "partition {} of table {} does not exist",
                           *partition_name, path);
    }
    partition_id = partition->partition_id;
    bucket_count = table->bucket_count_of(*partition);
    response.set_partition_id(partition->partition_id.value);
  }
  std::vector<model::TableBucket> buckets;
  for (int32_t id = 0; id < bucket_count; ++id)
    buckets.push_back({table->table_id, partition_id, model::BucketId(id)});
  auto found = co_await async::for_each(
      loop, std::move(buckets), coordinator::kNodesAtOnce,
      [&store](model::TableBucket bucket) { return coordinator::read_kv_snapshots(store, bucket); });
  const model::SchemaId widened_to = STROM_CO_TRY(co_await read_widened_to(store, table));
  for (int32_t id = 0; auto& one : found) {
    const auto snapshots = STROM_CO_TRY(std::move(one));
    proto::PbKvSnapshot& entry = *response.add_latest_snapshots();
    entry.set_bucket_id(id++);
    if (snapshots.empty()) continue;
    if (snapshots.front().widened_to < widened_to) {
      co_return make_error(
          ErrorCode::kKvSnapshotNotExist,
          "the latest snapshot of bucket {} of table {} predates the widening of a column in "
          "schema {}; retry once the leader has rewritten its rows and taken a new snapshot",
          entry.bucket_id(), path, widened_to);
    }
    entry.set_snapshot_id(snapshots.front().id);
    entry.set_log_offset(snapshots.front().log_offset.value);
  }
  co_return response;
}

}  // namespace

void serve_get_latest_kv_snapshots(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kGetLatestKvSnapshots>(
      dispatcher, [&services](rpc::RequestContext, proto::GetLatestKvSnapshotsRequest request) {
        std::optional<std::string> partition;
        if (request.has_partition_name()) partition = request.partition_name();
        return services.home([path = table_path(request.table_path()), partition](Home& home) {
          return read_latest(home.metastore, home.loop, path, partition);
        });
      });
}

}  // namespace strom::server
