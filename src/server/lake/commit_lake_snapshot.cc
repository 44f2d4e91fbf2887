// PREPARE_LAKE_TABLE_SNAPSHOT and COMMIT_LAKE_TABLE_SNAPSHOT. Each table has its own outcome, except that a
// coordinator that is not active fails the whole request, so that the client looks for the active one.
#include "rpc/proto/lake.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"
#include "server/lake/on_lake.h"

namespace strom::server {

using async::Task;

namespace {

template <class Messages>
model::LakeOffsets lake_offsets_of(model::TableId table, const Messages& buckets) {
  model::LakeOffsets offsets;
  for (const auto& bucket : buckets) {
    if (bucket.has_log_end_offset() && bucket.log_end_offset() >= 0)
      offsets[table_bucket(table, bucket)] = model::Offset(bucket.log_end_offset());
  }
  return offsets;
}

template <class Entry>
Status set_lake_outcome(Entry* entry, model::TableId table, const Status& outcome) {
  if (outcome.code() == ErrorCode::kNotCoordinatorLeader) return outcome;
  entry->set_table_id(table.value);
  if (outcome.ok()) return {};
  entry->set_error_code(static_cast<int32_t>(outcome.code()));
  entry->set_error_message(outcome.error().message);
  return {};
}

Task<Result<proto::PrepareLakeTableSnapshotResponse>> prepare_lake_snapshots(
    coordinator::Lake& lake, proto::PrepareLakeTableSnapshotRequest request) {
  proto::PrepareLakeTableSnapshotResponse response;
  coordinator::LakePreparation how{.merge_previous = !request.ignore_previous_table_offsets(),
                                   .is_repair = request.strom_repair(),
                                   .has_lake_only_rows = request.strom_lake_only_rows()};
  if (request.has_strom_losses()) how.losses = request.strom_losses();
  if (request.has_strom_removal_id())
    how.removed = model::RemovedRows{request.strom_removal_id(), request.strom_removed_rows()};
  how.refill = request.strom_refill();
  if (how.refill != 0) how.refill_rows = std::max<int64_t>(request.strom_removed_rows(), 0);
  for (const auto& entry : request.bucket_offsets()) {
    const model::TableId table(entry.table_id());
    const auto uri = co_await lake.prepare(table, lake_offsets_of(table, entry.bucket_offsets()), how);
    auto* outcome = response.add_prepare_lake_table_resp();
    STROM_CO_TRY(set_lake_outcome(outcome, table, uri.ok() ? Status() : Status(uri.error())));
    if (uri.ok()) outcome->set_lake_table_offsets_path(*uri);
  }
  co_return response;
}

// Tiering jobs before Fluss 0.9 send the offsets with the commit.
Task<Status> commit_inline_offsets(coordinator::Lake& lake, const proto::PbLakeTableSnapshotInfo& info) {
  const model::TableId table(info.has_table_id() ? info.table_id() : -1);
  const std::string uri =
      STROM_CO_TRY(co_await lake.registry().prepare(table, lake_offsets_of(table, info.buckets_req()), {}));
  co_return co_await lake.registry().commit(table, {info.snapshot_id(), uri, uri}, std::nullopt);
}

Task<Result<proto::CommitLakeTableSnapshotResponse>> commit_lake_snapshots(
    coordinator::Lake& lake, proto::CommitLakeTableSnapshotRequest request) {
  proto::CommitLakeTableSnapshotResponse response;
  for (const auto& snapshot : request.lake_table_snapshot_metadata()) {
    const model::TableId table(snapshot.table_id());
    model::LakeSnapshotEntry entry{snapshot.snapshot_id(), snapshot.tiered_bucket_offsets_file_path()};
    if (snapshot.has_readable_bucket_offsets_file_path())
      entry.readable_file = snapshot.readable_bucket_offsets_file_path();
    std::optional<int64_t> earliest;
    if (snapshot.has_earliest_snapshot_id_to_keep()) earliest = snapshot.earliest_snapshot_id_to_keep();
    const Status outcome = co_await lake.commit(table, std::move(entry), earliest);
    STROM_CO_TRY(set_lake_outcome(response.add_table_resp(), table, outcome));
  }
  if (!request.lake_table_snapshot_metadata().empty()) co_return response;
  for (const auto& info : request.tables_req()) {
    const Status outcome = co_await commit_inline_offsets(lake, info);
    STROM_CO_TRY(set_lake_outcome(response.add_table_resp(), model::TableId(info.table_id()), outcome));
  }
  co_return response;
}

}  // namespace

void serve_commit_lake_snapshot(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kPrepareLakeTableSnapshot>(
      dispatcher, [&services](const rpc::RequestContext&, proto::PrepareLakeTableSnapshotRequest request) {
        return on_lake(services, [request = std::move(request)](coordinator::Lake& lake) {
          return prepare_lake_snapshots(lake, request);
        });
      });
  rpc::serve<rpc::ApiKey::kCommitLakeTableSnapshot>(
      dispatcher, [&services](const rpc::RequestContext&, proto::CommitLakeTableSnapshotRequest request) {
        return on_lake(services, [request = std::move(request)](coordinator::Lake& lake) {
          return commit_lake_snapshots(lake, request);
        });
      });
}

}  // namespace strom::server
