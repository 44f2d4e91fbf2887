// GET_KV_SNAPSHOT_METADATA: the files of a snapshot, which clients read themselves.
#include "model/kv_snapshot.h"
#include "model/kv_snapshot_node.h"
#include "model/node_paths.h"
#include "rpc/proto/snapshot.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"

namespace strom::server {

using async::Task;

namespace {

Task<Result<std::string>> find_document(metastore::Metastore& store, model::TableBucket bucket, int64_t id) {
  const auto node = STROM_CO_TRY(co_await store.get(model::node_paths::snapshot(bucket, id)));
  if (!node) {
    co_return make_error(ErrorCode::kKvSnapshotNotExist, "snapshot not found");
  }
  co_return STROM_CO_TRY(model::KvSnapshotNode::parse_json(as_text(node->data))).metadata_path;
}

Task<Result<model::KvSnapshot>> read_snapshot(Services& services, model::TableBucket bucket, int64_t id) {
  const std::string path = STROM_CO_TRY(
      co_await services.home([bucket, id](Home& home) { return find_document(home.metastore, bucket, id); }));
  auto document = STROM_CO_TRY(co_await services.facts().remote->read(services.loop(), path));
  if (!document) co_return make_error(ErrorCode::kKvSnapshotNotExist, "{} not found", path);
  co_return model::KvSnapshot::parse_json(as_text(*document));
}

Task<Result<proto::GetKvSnapshotMetadataResponse>> get(Services& services, rpc::ApiVersion version,
                                                       proto::GetKvSnapshotMetadataRequest request) {
  const model::TableBucket bucket = table_bucket(request);
  const auto snapshot = co_await read_snapshot(services, bucket, request.snapshot_id());
  if (!snapshot.ok()) {  // clients know one code here, whatever the reason
    co_return services.metadata().with_table_name(
        make_error(ErrorCode::kKvSnapshotNotExist, "failed to read snapshot {} of bucket {}: {}",
                   request.snapshot_id(), bucket, snapshot.error().message),
        bucket.table);
  }
  if (snapshot->tagged_values && version == 0) {
    co_return services.metadata().with_table_name(
        make_error(ErrorCode::kUnsupportedVersion,
                   "snapshot {} of bucket {} has the tagged value layout of row TTL, which this client "
                   "can't read; use a Fluss 1.0 or later client, or read the changelog",
                   request.snapshot_id(), bucket),
        bucket.table);
  }
  proto::GetKvSnapshotMetadataResponse response;
  response.set_log_offset(snapshot->log_offset.value);
  for (const auto* files : {&snapshot->exclusive, &snapshot->shared}) {
    for (const model::KvSnapshotFile& file : *files) {
      proto::PbRemotePathAndLocalFile& entry = *response.add_snapshot_files();
      entry.set_remote_path(file.path);
      entry.set_local_file_name(file.local_name);
    }
  }
  co_return response;
}

}  // namespace

void serve_get_kv_snapshot_metadata(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kGetKvSnapshotMetadata>(
      dispatcher,
      [&services](const rpc::RequestContext& context, proto::GetKvSnapshotMetadataRequest request) {
        return get(services, context.version, std::move(request));
      });
}

}  // namespace strom::server
