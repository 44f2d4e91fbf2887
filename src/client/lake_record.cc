// The calls of LakeClient behind the lineage check and repair.
#include "client/lake_record.h"

#include "client/call.h"
#include "client/lake.h"
#include "rpc/bucket_messages.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using model::LakeRecord;
using rpc::ApiKey;

namespace {

Error recreated_lake_table(const model::TableInfo& table) {
  return make_error(ErrorCode::kTableNotExist, "table {} was dropped and recreated", table.path);
}

// For Fluss and earlier Strom servers.
Result<LakeRecord> lake_record_of(const model::TableInfo& table,
                                  std::optional<model::LakeSnapshot> snapshot) {
  LakeRecord record{.path = table.path,
                    .table = table.table_id,
                    .owner = model::lake_owner("", table.table_id, table.created),
                    .has_names = false};
  if (!snapshot) return record;
  if (snapshot->table != table.table_id) return recreated_lake_table(table);
  record.node.snapshots = {{snapshot->id, "", ""}};
  record.offsets = std::move(snapshot->offsets);
  return record;
}

}  // namespace

Result<LakeRecord> lake_record_of(const model::TableInfo& table, const proto::LakeRecordResponse& from) {
  if (from.table_id() != table.table_id.value) return recreated_lake_table(table);
  LakeRecord record{table.path, table.table_id, from.owner(),
                    STROM_TRY(model::LakeTableNode::parse_json(from.node()))};
  if (from.has_losses()) record.losses = from.losses();
  record.offsets_error = from.offsets_error();
  for (const auto& entry : from.offsets()) {
    record.offsets[rpc::table_bucket(table.table_id, entry)] = model::Offset(entry.log_end_offset());
  }
  return record;
}

Task<Result<LakeRecord>> LakeClient::tiered_record(model::TableInfo table, Deadline deadline) {
  proto::LakeRecordRequest request;
  set_path(request.mutable_table_path(), table.path);
  const auto response = co_await ask_coordinator<ApiKey::kLakeRecord>(connection_, std::move(request),
                                                                      Repeat::kAlways, deadline);
  if (response.ok()) co_return lake_record_of(table, *response);
  if (response.code() != ErrorCode::kUnsupportedVersion) co_return response.error();
  co_return lake_record_of(table, STROM_CO_TRY(co_await tiered_snapshot(table.path, deadline)));
}

// Strom's readers also merge level 0 of a Paimon table with deletion vectors, so they see all tiered rows.
Task<Result<LakeRecord>> LakeClient::readable_record(model::TableInfo table, Deadline deadline) {
  proto::LakeRecordRequest request;
  set_path(request.mutable_table_path(), table.path);
  const auto response = co_await ask_any<ApiKey::kLakeRecord>(connection_, std::move(request), deadline);
  if (response.ok()) co_return lake_record_of(table, *response);
  if (response.code() != ErrorCode::kUnsupportedVersion) co_return response.error();
  co_return lake_record_of(table, STROM_CO_TRY(co_await tiered_snapshot(table.path, deadline)));
}

Task<Result<model::LakeTableNode>> read_lake_node(Connection& connection, model::TableInfo table,
                                                  Deadline deadline) {
  proto::LakeRecordRequest request;
  set_path(request.mutable_table_path(), table.path);
  request.set_node_only(true);
  const auto response = co_await ask_any<ApiKey::kLakeRecord>(connection, std::move(request), deadline);
  if (response.code() == ErrorCode::kUnsupportedVersion) co_return model::LakeTableNode();
  if (!response.ok()) co_return response.error();
  co_return STROM_CO_TRY(lake_record_of(table, *response)).node;
}

Task<Status> LakeClient::verify(model::TablePath path, model::TableId table, Deadline deadline) {
  proto::LakeVerifyRequest request;
  set_path(request.mutable_table_path(), path);
  request.set_table_id(table.value);
  STROM_CO_TRY(co_await ask_coordinator<ApiKey::kLakeVerify>(connection_, std::move(request), Repeat::kAlways,
                                                             deadline));
  co_return Status();
}

Task<Status> take_over_lake(Connection& connection, model::TablePath path, model::TableId table, Millis pause,
                            Deadline deadline) {
  proto::LakePauseRequest request;
  set_path(request.mutable_table_path(), path);
  request.set_table_id(table.value);
  request.set_pause_ms(pause.count());
  request.set_take_over(true);
  STROM_CO_TRY(co_await ask_coordinator<ApiKey::kLakePause>(connection, std::move(request), Repeat::kAlways,
                                                            deadline));
  co_return Status();
}

Task<Status> LakeClient::pause(model::TablePath path, model::TableId table, Millis duration, bool hold_writes,
                               Deadline deadline) {
  proto::LakePauseRequest request;
  set_path(request.mutable_table_path(), path);
  request.set_table_id(table.value);
  request.set_pause_ms(duration.count());
  request.set_hold_writes(hold_writes);
  STROM_CO_TRY(co_await ask_coordinator<ApiKey::kLakePause>(connection_, std::move(request), Repeat::kAlways,
                                                            deadline));
  co_return Status();
}

}  // namespace strom::client
