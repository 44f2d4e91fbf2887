// STROM_LAKE_RECORD, STROM_LAKE_VERIFY and STROM_LAKE_PAUSE: the calls behind the lineage check and repair.
#include "coordinator/lake/rules.h"
#include "coordinator/lake/snapshot_reader.h"
#include "rpc/proto/lake_record.pb.h"
#include "rpc/typed.h"
#include "server/backup/old_salvage.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"
#include "server/lake/lake_removal.h"
#include "server/lake/on_lake.h"
#include "server/metadata/metadata_reader.h"

namespace strom::server {

using async::Task;

namespace {

Task<Result<proto::LakeRecordResponse>> read_lake_record(Home& home, fs::FileSystem& remote,
                                                         proto::LakeRecordRequest request) {
  const auto table = STROM_CO_TRY(co_await read_table(home.metastore, table_path(request.table_path())));
  proto::LakeRecordResponse response;
  // First, so that a loss during the reads below counts as a later one.
  bool is_unchecked = false;
  if (home.coordinator != nullptr && home.coordinator->leads()) {
    if (const coordinator::TableState* state = home.coordinator->state().find_table(table->table_id)) {
      response.set_losses(coordinator::lake_losses(*state));
      is_unchecked = coordinator::awaits_salvage_check(*state);
    }
  }
  const std::string cluster = STROM_CO_TRY(co_await coordinator::read_cluster_id(home.metastore));
  const coordinator::LakeOffsetsFiles files(home.loop, remote, table->path, table->table_id);
  coordinator::LakeSnapshotQuery query{.readable = request.readable()};
  if (request.node_only()) query.id = INT64_MIN;  // No snapshot has this ID, so no offsets file is read.
  const auto read = STROM_CO_TRY(co_await files.read_registration(home.metastore, query));
  if (!response.has_losses())
    is_unchecked = STROM_CO_TRY(co_await backup::awaits_salvage_check(home, *table, read.node));
  response.set_table_id(table->table_id.value);
  response.set_owner(model::lake_owner(cluster, table->table_id, table->created));
  response.set_node((is_unchecked ? coordinator::after_salvage_check(read.node, true) : read.node).to_json());
  if (!read.offsets.ok()) {
    response.set_offsets_error(read.offsets.error().message);
    co_return response;
  }
  for (const auto& [bucket, offset] : *read.offsets) {
    auto* entry = response.add_offsets();
    rpc::set_bucket(*entry, bucket);
    entry->set_log_end_offset(offset.value);
  }
  co_return response;
}

Task<Result<proto::LakeVerifyResponse>> verify_lake_table(coordinator::Lake& lake,
                                                          proto::LakeVerifyRequest request) {
  STROM_CO_TRY(co_await lake.verify(table_path(request.table_path()), model::TableId(request.table_id())));
  co_return proto::LakeVerifyResponse();
}

Task<Result<proto::LakePauseResponse>> pause_lake_table(coordinator::Lake& lake,
                                                        proto::LakePauseRequest request) {
  STROM_CO_TRY(co_await lake.pause(table_path(request.table_path()), model::TableId(request.table_id()),
                                   Millis(request.pause_ms()), request.hold_writes()));
  if (request.take_over())
    STROM_CO_TRY(co_await lake.registry().take_over(model::TableId(request.table_id())));
  co_return proto::LakePauseResponse();
}

}  // namespace

void serve_lake_record(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kLakeRecord>(
      dispatcher, [&services](const rpc::RequestContext&, proto::LakeRecordRequest request) {
        return services.home([request = std::move(request), remote = services.facts().remote](Home& home) {
          return read_lake_record(home, *remote, request);
        });
      });
}

void serve_lake_verification(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kLakeVerify>(dispatcher, [&services](const rpc::RequestContext&,
                                                               const proto::LakeVerifyRequest& request) {
    return on_lake(services, [request](coordinator::Lake& lake) { return verify_lake_table(lake, request); });
  });
  rpc::serve<rpc::ApiKey::kLakePause>(dispatcher, [&services](const rpc::RequestContext&,
                                                              const proto::LakePauseRequest& request) {
    return on_lake(services, [request](coordinator::Lake& lake) { return pause_lake_table(lake, request); });
  });
  serve_lake_removal(dispatcher, services);
}

}  // namespace strom::server
