#include "client/lake_removal.h"

#include "client/call.h"
#include "client/predicate_message.h"
#include "client/table_offsets.h"
#include "model/historical.h"
#include "model/lake_removal.h"
#include "rpc/proto/lake_removal.pb.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using proto::LakeRemoveRequest;

namespace {

constexpr async::Duration kRemovalCancelTimeout = std::chrono::seconds(1);

Result<LakeRemoveRequest> removal_request(const LakeRemoval& removal, LakeRemoveRequest::Action action) {
  LakeRemoveRequest request;
  set_path(request.mutable_table_path(), removal.table.path);
  request.set_table_id(removal.table.table_id.value);
  request.set_action(action);
  request.set_schema_id(removal.table.schema_id.value);
  if (removal.partition) request.set_partition(*removal.partition);
  if (removal.drops_partitions) request.set_drops_partitions(true);
  if (!removal.where) return request;
  const auto* conjunction = std::get_if<format::AllOf>(&removal.where->node);
  if (conjunction != nullptr && conjunction->parts.empty()) return request;
  request.set_predicate(to_string(encode_predicate(*removal.where, removal.table.schema).view()));
  if (request.predicate().size() <= model::kMaxRemovalPredicateBytes) return request;
  return make_error(
      ErrorCode::kInvalidConfig,
      "the condition takes {} bytes, and a removal from the lake allows {}; split it into several",
      request.predicate().size(), model::kMaxRemovalPredicateBytes);
}

Task<Result<proto::LakeRemoveResponse>> send_removal(Connection& connection, LakeRemoveRequest request,
                                                     Deadline deadline) {
  return ask_coordinator<rpc::ApiKey::kLakeRemove>(connection, std::move(request), Repeat::kAlways, deadline);
}

// Each request proves to the coordinator that the caller still waits.
Task<Result<int64_t>> await_removal(Connection& connection, LakeRemoveRequest start, LakeRemoveRequest wait,
                                    Deadline deadline) {
  for (bool is_known = false;;) {
    const auto response = STROM_CO_TRY(co_await send_removal(connection, is_known ? wait : start, deadline));
    if (response.has_rows()) co_return response.rows();
    if (response.has_failure())
      co_return Error{ErrorCode(response.failure().error_code()), response.failure().error_message()};
    is_known = !response.unknown();
  }
}

Task<Result<bool>> log_has_records(Connection& connection, LakeRemoval removal, Deadline deadline) {
  const model::TableInfo& table = removal.table;
  std::vector<ListedPartition> listed;
  if (!table.is_partitioned()) {
    listed.push_back({{table.path, std::nullopt}, std::nullopt});
  } else {
    for (const auto& one :
         STROM_CO_TRY(co_await Admin(connection).list_all_partitions(table.path, deadline))) {
      const std::string name = one.partition.name();
      if (!removal.partition || name == *removal.partition) listed.push_back({{table.path, name}, one.id});
    }
  }
  const auto offsets = STROM_CO_TRY(co_await list_table_offsets(connection, table.table_id, std::move(listed),
                                                                connection.options().request_timeout));
  co_return std::ranges::any_of(offsets, [](const PartitionOffsets& buckets) {
    return std::ranges::any_of(buckets, [](const BucketOffsets& log) { return log.start < log.end; });
  });
}

}  // namespace

Task<Status> check_lake_removal(Connection& connection, LakeRemoval removal, Deadline deadline) {
  LakeRemoveRequest request = STROM_CO_TRY(removal_request(removal, LakeRemoveRequest::CHECK));
  STROM_CO_TRY(co_await send_removal(connection, std::move(request), deadline));
  co_return Status();
}

Task<Result<LakeRemovalResult>> remove_from_lake(Connection& connection, LakeRemoval removal,
                                                 Deadline deadline) {
  LakeRemoveRequest start = STROM_CO_TRY(removal_request(removal, LakeRemoveRequest::START));
  start.set_removal_id(static_cast<int64_t>(connection.random() >> 1));
  LakeRemoveRequest wait = start;
  wait.clear_predicate();
  wait.set_action(LakeRemoveRequest::WAIT);
  const Result<int64_t> rows = co_await await_removal(connection, std::move(start), wait, deadline);
  if (!rows.ok()) {
    // This only frees the table sooner: a removal that nobody waits for cannot commit.
    wait.set_action(LakeRemoveRequest::CANCEL);
    (void)co_await send_removal(connection, wait, Deadline::after(connection.loop(), kRemovalCancelTimeout));
    co_return rows.error();
  }
  if (*rows == 0) co_return LakeRemovalResult{};
  const Result<bool> has_records = co_await log_has_records(connection, std::move(removal), deadline);
  co_return LakeRemovalResult{.rows = *rows, .log_has_rows = !has_records.ok() || *has_records};
}

bool may_get_late_updates(Connection& connection, const model::TableInfo& table,
                          const std::optional<std::string>& partition) {
  const model::Timestamp tomorrow(connection.runtime().clock().wall_ms() +
                                  Millis(std::chrono::days(1)).count());
  return partition && table.has_primary_key() && table.options.lake_historical_partition &&
         model::is_expired_partition(table, *partition, tomorrow);
}

Task<Status> report_empty_removal(Connection& connection, model::TablePath path, model::TableId table,
                                  int64_t removal, Deadline deadline) {
  LakeRemoveRequest request;
  set_path(request.mutable_table_path(), path);
  request.set_table_id(table.value);
  request.set_action(LakeRemoveRequest::REPORT_EMPTY);
  request.set_removal_id(removal);
  STROM_CO_TRY(co_await send_removal(connection, std::move(request), deadline));
  co_return Status();
}

}  // namespace strom::client
