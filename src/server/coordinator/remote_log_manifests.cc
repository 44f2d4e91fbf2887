// COMMIT_REMOTE_LOG_MANIFEST: a leader replaces the manifest of its bucket. `commitSuccess = false` means
// that this request will never take effect; after an error the outcome is unknown. LIST_REMOTE_LOG_MANIFESTS:
// the committed manifests of a table or partition.
#include "rpc/proto/remote_log.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/submit.h"
#include "server/handlers.h"

namespace strom::server {

namespace {

async::Task<Result<proto::CommitRemoteLogManifestResponse>> commit_log_manifest(
    Services& services, proto::CommitRemoteLogManifestRequest request) {
  coordinator::CommitRemoteLog event{
      .bucket = table_bucket(request),
      .node = {request.remote_log_manifest_path(), model::Offset(request.remote_log_end_offset())},
      .previous_path = request.previous_manifest_path(),
      .leader_epoch = model::LeaderEpoch(request.bucket_leader_epoch())};
  const std::optional<Error> rejection =
      STROM_CO_TRY(co_await on_coordinator(services, [event = std::move(event)](coordinator::Remote& remote) {
        return remote.commit_manifest(event);
      }));
  proto::CommitRemoteLogManifestResponse response;
  response.set_commitsuccess(!rejection);
  if (rejection) {
    response.set_rejection(rejection->message);
    response.set_rejection_code(static_cast<int32_t>(rejection->code));
  }
  co_return response;
}

async::Task<Result<proto::ListRemoteLogManifestsResponse>> list_log_manifests(
    coordinator::Remote& remote, model::TableId table, std::optional<model::PartitionId> partition) {
  const coordinator::Buckets* buckets = STROM_CO_TRY(remote.buckets(table, partition));
  proto::ListRemoteLogManifestsResponse response;
  for (const auto& [id, bucket] : *buckets) {
    if (!bucket.remote_log) continue;
    proto::PbRemoteLogManifestEntry& entry = *response.add_manifests();
    write(model::TableBucket{table, partition, id}, *entry.mutable_table_bucket());
    entry.set_remote_log_manifest_path(bucket.remote_log->manifest_path);
    entry.set_remote_log_end_offset(bucket.remote_log->end.value);
  }
  co_return response;
}

}  // namespace

void serve_remote_log_manifests(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kCommitRemoteLogManifest>(
      dispatcher, [&services](const rpc::RequestContext&, proto::CommitRemoteLogManifestRequest request) {
        return commit_log_manifest(services, std::move(request));
      });
  rpc::serve<rpc::ApiKey::kListRemoteLogManifests>(
      dispatcher,
      [&services](const rpc::RequestContext&, const proto::ListRemoteLogManifestsRequest& request) {
        return on_coordinator(services, [table = model::TableId(request.table_id()),
                                         partition = partition_id(request)](coordinator::Remote& remote) {
          return list_log_manifests(remote, table, partition);
        });
      });
}

}  // namespace strom::server
