#include "client/lake.h"

#include "client/call.h"
#include "client/lake_recovery.h"
#include "model/lake_vectors.h"
#include "rpc/bucket_messages.h"
#include "rpc/proto/lake.pb.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using rpc::ApiKey;

namespace {

template <class Message>
void set_lake_offset(Message* to, const model::TableBucket& bucket, model::Offset offset) {
  rpc::set_bucket(*to, bucket);
  to->set_log_end_offset(offset.value);
}

proto::PbHeartbeatReqForTable* set_claim(proto::PbHeartbeatReqForTable* to, const TieringClaim& claim) {
  to->set_table_id(claim.table.value);
  to->set_coordinator_epoch(claim.coordinator_epoch.value);
  to->set_tiering_epoch(claim.tiering_epoch);
  return to;
}

proto::LakeTieringHeartbeatRequest heartbeat_message(const TieringHeartbeat& from) {
  proto::LakeTieringHeartbeatRequest request;
  request.set_strom_worker(from.worker);
  request.set_request_table(from.request_table);
  if (from.asks_for_permits) request.set_strom_asks_for_permits(true);
  for (const TieringClaim& claim : from.running) set_claim(request.add_tiering_tables(), claim);
  for (const auto& failed : from.failed)
    set_claim(request.add_failed_tables(), failed.claim)->set_strom_error(failed.error);
  for (const auto& finished : from.finished) {
    auto* entry = set_claim(request.add_finished_tables(), finished.claim);
    if (finished.more) request.add_force_finished_tables(finished.claim.table.value);
    if (!finished.size) continue;
    entry->mutable_lake_tiering_stats()->set_file_size(finished.size->bytes);
    entry->mutable_lake_tiering_stats()->set_record_count(finished.size->rows);
  }
  return request;
}

model::RemovalOrderPtr removal_order_of(const proto::PbLakeRemoval& from) {
  model::RemovalOrder order{from.removal_id(), model::SchemaId(from.schema_id())};
  if (from.has_predicate()) order.predicate = from.predicate();
  if (from.has_partition()) order.partition = from.partition();
  return std::make_shared<const model::RemovalOrder>(std::move(order));
}

// The only entry of a response that has one per table.
template <class Entries>
Status only_table_status(const Entries& entries) {
  if (entries.size() != 1) {
    return make_error(ErrorCode::kUnknownServerError, "the response has {} tables; expected 1",
                      entries.size());
  }
  if (entries[0].error_code() == 0) return {};
  return Error{ErrorCode(entries[0].error_code()), entries[0].error_message()};
}

Task<Result<std::optional<model::LakeSnapshot>>> get_lake_snapshot(Connection& connection,
                                                                   model::TablePath path,
                                                                   proto::GetLakeSnapshotRequest request,
                                                                   Deadline deadline) {
  set_path(request.mutable_table_path(), path);
  auto response = co_await ask_any<ApiKey::kGetLakeSnapshot>(connection, std::move(request), deadline);
  if (response.code() == ErrorCode::kLakeSnapshotNotExist) co_return std::optional<model::LakeSnapshot>();
  if (!response.ok()) co_return std::move(response).error();
  model::LakeSnapshot snapshot{model::TableId(response->table_id()), response->snapshotid(), {}};
  for (const auto& bucket : response->bucket_snapshots()) {
    if (bucket.has_log_offset() && bucket.log_offset() >= 0)
      snapshot.offsets[rpc::table_bucket(snapshot.table, bucket)] = model::Offset(bucket.log_offset());
  }
  co_return std::optional(std::move(snapshot));
}

LakeTableStatus lake_table_status(const proto::PbLakeTableStatus& from) {
  LakeTableStatus to;
  to.path = {from.table_path().database_name(), from.table_path().table_name()};
  to.table = model::TableId(from.table_id());
  to.format = from.format();
  to.location = from.location();
  to.state = model::TieringState(from.state());
  to.freshness = Millis(from.freshness_ms());
  if (from.has_snapshot_id()) to.snapshot_id = from.snapshot_id();
  if (from.has_commit_time()) to.commit_time = model::Timestamp(from.commit_time());
  if (from.has_round_time()) to.round_time = model::Timestamp(from.round_time());
  for (const auto& bucket : from.tiered_offsets())
    to.offsets[rpc::table_bucket(to.table, bucket)] = model::Offset(bucket.log_end_offset());
  to.worker = from.worker();
  to.error = from.error();
  if (from.has_error_time()) to.error_time = model::Timestamp(from.error_time());
  to.failures = from.failures();
  to.unverified = from.unverified();
  to.holds_writes = from.holds_writes();
  to.lacks_worker = from.lacks_worker();
  if (from.has_stats()) to.size = model::LakeTableSize{from.stats().file_size(), from.stats().record_count()};
  return to;
}

Task<Status> register_lake_snapshot(Connection& connection, LakeCommit commit, bool readable,
                                    Deadline deadline) {
  proto::CommitLakeTableSnapshotRequest request;
  auto* snapshot = request.add_lake_table_snapshot_metadata();
  snapshot->set_table_id(commit.table.value);
  snapshot->set_snapshot_id(commit.snapshot_id);
  snapshot->set_tiered_bucket_offsets_file_path(commit.offsets_path);
  if (readable) snapshot->set_readable_bucket_offsets_file_path(commit.offsets_path);
  if (!commit.offsets.empty()) {
    auto* notify = request.add_tables_req();
    notify->set_table_id(commit.table.value);
    notify->set_snapshot_id(commit.snapshot_id);
    set_path(notify->mutable_table_path(), commit.path);
    for (const auto& [bucket, offset] : commit.offsets)
      set_lake_offset(notify->add_buckets_req(), bucket, offset);
  }
  const auto response = STROM_CO_TRY(co_await ask_coordinator<ApiKey::kCommitLakeTableSnapshot>(
      connection, std::move(request), Repeat::kAlways, deadline));
  co_return only_table_status(response.table_resp());
}

}  // namespace

Task<Result<TieringHeartbeatResponse>> LakeClient::heartbeat(TieringHeartbeat request, Deadline deadline) {
  const auto response = STROM_CO_TRY(co_await ask_coordinator<ApiKey::kLakeTieringHeartbeat>(
      connection_, heartbeat_message(request), Repeat::kAlways, deadline));
  TieringHeartbeatResponse result;
  if (response.has_tiering_table()) {
    const auto& table = response.tiering_table();
    result.assigned = TieringClaim{model::TableId(table.table_id()),
                                   {table.table_path().database_name(), table.table_path().table_name()},
                                   model::CoordinatorEpoch(response.coordinator_epoch()),
                                   table.tiering_epoch()};
    if (table.has_strom_removal()) result.assigned->removal = removal_order_of(table.strom_removal());
  }
  for (const auto* entries :
       {&response.tiering_table_resp(), &response.finished_table_resp(), &response.failed_table_resp()}) {
    for (const auto& entry : *entries) {
      if (!entry.has_error()) continue;
      result.rejected.emplace(model::TableId(entry.table_id()),
                              Error{ErrorCode(entry.error().error_code()), entry.error().error_message()});
    }
  }
  co_return result;
}

Task<Result<std::string>> LakeClient::prepare(model::TablePath path, model::TableId table,
                                              model::LakeOffsets offsets, Deadline deadline) {
  return prepare(std::move(path), table, std::move(offsets), {}, deadline);
}

Task<Result<std::string>> LakeClient::prepare(model::TablePath path, model::TableId table,
                                              model::LakeOffsets offsets, LakePrepareOptions options,
                                              Deadline deadline) {
  proto::PrepareLakeTableSnapshotRequest request;
  if (options.losses) request.set_strom_losses(*options.losses);
  if (options.is_repair) request.set_strom_repair(true);
  if (options.has_lake_only_rows) request.set_strom_lake_only_rows(true);
  if (options.removed) {
    request.set_strom_removal_id(options.removed->removal);
    request.set_strom_removed_rows(options.removed->rows);
  }
  if (options.refill != 0) {
    request.set_strom_refill(options.refill);
    request.set_strom_removed_rows(options.refill_rows);
  }
  auto* entry = request.add_bucket_offsets();
  entry->set_table_id(table.value);
  set_path(entry->mutable_table_path(), path);
  for (const auto& [bucket, offset] : offsets) set_lake_offset(entry->add_bucket_offsets(), bucket, offset);
  const auto response = STROM_CO_TRY(co_await ask_coordinator<ApiKey::kPrepareLakeTableSnapshot>(
      connection_, std::move(request), Repeat::kAlways, deadline));
  STROM_CO_TRY(only_table_status(response.prepare_lake_table_resp()));
  co_return response.prepare_lake_table_resp(0).lake_table_offsets_path();
}

Task<Status> LakeClient::commit(LakeCommit commit, Deadline deadline) {
  return register_lake_snapshot(connection_, std::move(commit), true, deadline);
}

Task<Status> register_interrupted_snapshot(Connection& connection, const model::TableInfo& table,
                                           const model::LakeSighting& seen, Deadline deadline) {
  return register_lake_snapshot(connection, {table.path, table.table_id, *seen.snapshot, seen.offsets_path},
                                !model::has_paimon_vectors(table.custom_properties), deadline);
}

Task<Result<std::optional<model::LakeSnapshot>>> LakeClient::tiered_snapshot(model::TablePath path,
                                                                             Deadline deadline) {
  return get_lake_snapshot(connection_, std::move(path), {}, deadline);
}

Task<Result<std::optional<model::LakeSnapshot>>> LakeClient::readable_snapshot(model::TablePath path,
                                                                               Deadline deadline) {
  proto::GetLakeSnapshotRequest request;
  request.set_readable(true);
  return get_lake_snapshot(connection_, std::move(path), std::move(request), deadline);
}

Task<Result<std::optional<model::LakeSnapshot>>> LakeClient::snapshot(model::TablePath path, int64_t id,
                                                                      Deadline deadline) {
  proto::GetLakeSnapshotRequest request;
  request.set_snapshot_id(id);
  return get_lake_snapshot(connection_, std::move(path), std::move(request), deadline);
}

Task<Result<LakeStatus>> LakeClient::status(std::optional<model::TablePath> path, Deadline deadline) {
  proto::LakeStatusRequest request;
  if (path) set_path(request.mutable_table_path(), *path);
  const auto response = STROM_CO_TRY(co_await ask_coordinator<ApiKey::kLakeStatus>(
      connection_, std::move(request), Repeat::kAlways, deadline));
  LakeStatus status;
  status.now = model::Timestamp(response.now());
  status.builtin = response.builtin();
  if (response.has_worker_seen_time()) status.worker_seen = model::Timestamp(response.worker_seen_time());
  status.worker_error = response.worker_error();
  for (const auto& table : response.tables()) status.tables.push_back(lake_table_status(table));
  co_return status;
}

Task<Result<model::Timestamp>> LakeClient::request_sync(model::TablePath path, Deadline deadline) {
  proto::LakeSyncRequest request;
  set_path(request.mutable_table_path(), path);
  const auto response = STROM_CO_TRY(co_await ask_coordinator<ApiKey::kLakeSync>(
      connection_, std::move(request), Repeat::kAlways, deadline));
  co_return model::Timestamp(response.now());
}

}  // namespace strom::client
