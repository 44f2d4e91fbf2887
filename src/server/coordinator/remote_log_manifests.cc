// COMMIT_REMOTE_LOG_MANIFEST: a leader replaces the manifest of its bucket. `commitSuccess = false` means
// that this request will never take effect; after an error the outcome is unknown. LIST_REMOTE_LOG_MANIFESTS:
// the committed manifests of a table or partition.
#include "model/remote_log_paths.h"
#include "rpc/proto/remote_log.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"
#include "server/metadata/dynamic_options.h"
#include "server/storage/reported_roots.h"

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
    Home& home, fs::FileSystem& files, model::TableId table, std::optional<model::PartitionId> partition) {
  const auto active = home.coordinator;
  const auto remote = home.remote;
  if (active == nullptr) co_return no_coordinator();
  STROM_CO_TRY(co_await active->until_leads());
  // A copy, since the state may change while a path is checked.
  const coordinator::Buckets buckets = *STROM_CO_TRY(remote->buckets(table, partition));
  proto::ListRemoteLogManifestsResponse response;
  if (buckets.empty()) co_return response;
  const coordinator::BucketPlace place =
      *active->state().find_bucket({table, partition, buckets.begin()->first});
  const model::PhysicalTablePath path = place.path();
  const std::optional<std::string> recorded = place.partition != nullptr
                                                  ? place.partition->registration.remote_data_dir
                                                  : place.table->registration.remote_data_dir;
  const ReportedRoots roots(home.options->current(), files);
  for (const auto& [id, bucket] : buckets) {
    if (!bucket.remote_log) continue;
    const model::TableBucket name{table, partition, id};
    const std::string manifest = STROM_CO_TRY(
        co_await roots.manifest(home.loop, recorded, model::remote_paths::log_bucket_dir(path, name),
                                bucket.remote_log->manifest_path));
    proto::PbRemoteLogManifestEntry& entry = *response.add_manifests();
    write(name, *entry.mutable_table_bucket());
    entry.set_remote_log_manifest_path(manifest);
    entry.set_remote_log_end_offset(bucket.remote_log->end.value);
  }
  co_return response;
}

}  // namespace

void serve_remote_log_manifests(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kCommitRemoteLogManifest>(dispatcher, services, commit_log_manifest);
  rpc::serve<rpc::ApiKey::kListRemoteLogManifests>(
      dispatcher,
      [&services](const rpc::RequestContext&, const proto::ListRemoteLogManifestsRequest& request) {
        return services.home([files = services.facts().remote, table = model::TableId(request.table_id()),
                              partition = partition_id(request)](Home& home) {
          return list_log_manifests(home, *files, table, partition);
        });
      });
}

}  // namespace strom::server
