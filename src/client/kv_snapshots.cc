#include "client/kv_snapshots.h"

#include "client/call.h"
#include "rpc/bucket_messages.h"
#include "rpc/proto/snapshot.pb.h"

namespace strom::client {

async::Task<Result<std::map<model::TableBucket, LatestKvSnapshot>>> latest_kv_snapshots(
    Connection& connection, model::PhysicalTablePath path, async::Deadline deadline) {
  proto::GetLatestKvSnapshotsRequest request;
  set_path(request.mutable_table_path(), path.path);
  if (path.partition) request.set_partition_name(*path.partition);
  const auto response = STROM_CO_TRY(
      co_await ask_any<rpc::ApiKey::kGetLatestKvSnapshots>(connection, std::move(request), deadline));
  model::TableBucket bucket{model::TableId(response.table_id()), std::nullopt, model::BucketId(0)};
  if (response.has_partition_id()) bucket.partition = model::PartitionId(response.partition_id());
  std::map<model::TableBucket, LatestKvSnapshot> snapshots;
  for (const proto::PbKvSnapshot& snapshot : response.latest_snapshots()) {
    if (!snapshot.has_snapshot_id() || !snapshot.has_log_offset()) continue;
    bucket.bucket = model::BucketId(snapshot.bucket_id());
    snapshots[bucket] = {snapshot.snapshot_id(), model::Offset(snapshot.log_offset())};
  }
  co_return snapshots;
}

async::Task<Result<std::vector<KvSnapshotFile>>> kv_snapshot_files(Connection& connection,
                                                                   model::TableBucket bucket,
                                                                   int64_t snapshot,
                                                                   async::Deadline deadline) {
  proto::GetKvSnapshotMetadataRequest request;
  rpc::set_table_bucket(request, bucket);
  request.set_snapshot_id(snapshot);
  const auto response = STROM_CO_TRY(
      co_await ask_any<rpc::ApiKey::kGetKvSnapshotMetadata>(connection, std::move(request), deadline));
  std::vector<KvSnapshotFile> files;
  for (const auto& file : response.snapshot_files()) {
    const std::string& name = file.local_file_name();
    if (name.empty() || name.starts_with('.') || name.contains('/') || name.contains('\0')) {
      co_return make_error(ErrorCode::kCorruptMessage, "snapshot {} of {} has a file with an invalid name",
                           snapshot, bucket);
    }
    files.push_back({file.remote_path(), name});
  }
  co_return files;
}

}  // namespace strom::client
