// GET_LAKE_SNAPSHOT: which log offsets a registered lake snapshot covers.
#include "coordinator/lake/snapshot_reader.h"
#include "rpc/proto/lake.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"
#include "server/metadata/metadata_reader.h"

namespace strom::server {

using async::Task;

namespace {

Task<Result<proto::GetLakeSnapshotResponse>> read_lake_snapshot(Home& home, fs::FileSystem& remote,
                                                                proto::GetLakeSnapshotRequest request) {
  if (request.has_snapshot_id() && request.readable()) {
    co_return make_error(ErrorCode::kUnknownServerError,
                         "the request has both a snapshot ID and `readable`; expected at most one");
  }
  const auto table = STROM_CO_TRY(co_await read_table(home.metastore, table_path(request.table_path())));
  coordinator::LakeSnapshotQuery query{.readable = request.readable()};
  if (request.has_snapshot_id()) query.id = request.snapshot_id();
  const coordinator::LakeOffsetsFiles files(home.loop, remote, table->path, table->table_id);
  const auto read = STROM_CO_TRY(co_await files.read_snapshot(home.metastore, query));
  proto::GetLakeSnapshotResponse response;
  response.set_table_id(table->table_id.value);
  response.set_snapshotid(read.snapshot.id);
  for (const auto& [bucket, offset] : read.snapshot.offsets) {
    auto* entry = response.add_bucket_snapshots();
    rpc::set_bucket(*entry, bucket);
    entry->set_log_offset(offset.value);
  }
  co_return response;
}

}  // namespace

void serve_get_lake_snapshot(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kGetLakeSnapshot>(
      dispatcher, [&services](const rpc::RequestContext&, proto::GetLakeSnapshotRequest request) {
        return services.home([request = std::move(request), remote = services.facts().remote](Home& home) {
          return read_lake_snapshot(home, *remote, request);
        });
      });
}

}  // namespace strom::server
