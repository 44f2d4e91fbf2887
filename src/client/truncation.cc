#include "client/truncation.h"

#include "client/call.h"
#include "client/lake.h"
#include "client/replacements.h"
#include "client/table_offsets.h"
#include "rpc/proto/table.pb.h"
#include "rpc/proto/truncate_log.pb.h"

namespace strom::client {

using async::Deadline;
using async::Task;

namespace {

constexpr int kPartitionsPerTruncation = 16;

Task<Result<bool>> has_lake_snapshot(Connection& connection, model::TableInfo table, Deadline deadline) {
  if (!table.options.lake_enabled && !table.options.lake_format) co_return false;
  LakeClient lake(connection);
  co_return STROM_CO_TRY(co_await lake.readable_record(std::move(table), deadline)).node.latest() != nullptr;
}

class LogTruncation {
 public:
  LogTruncation(Connection& connection, model::TableInfo table, Deadline deadline)
      : connection_(connection), table_(std::move(table)), deadline_(deadline) {}

  Task<Status> check() {
    STROM_CO_TRY(co_await send({}));
    if (!table_.options.lake_enabled) co_return Status();
    co_return co_await check_lake_removal(connection_, LakeRemoval{table_}, step());
  }

  // The end offsets are noted before the removal, so the log loses no row that the lake keeps.
  Task<Result<int64_t>> run() {
    STROM_CO_TRY(co_await check());
    STROM_CO_TRY(co_await list_partitions());
    const std::vector<PartitionOffsets> logs = STROM_CO_TRY(co_await list_offsets());
    int64_t rows = 0;
    for (const PartitionOffsets& buckets : logs) {
      for (const BucketOffsets& log : buckets) rows += log.end - log.start;
    }
    const LakeRemoval removal{.table = table_, .drops_partitions = table_.is_partitioned()};
    if (table_.options.lake_enabled)
      rows = STROM_CO_TRY(co_await remove_from_lake(connection_, removal, deadline_)).rows;
    if (table_.is_partitioned()) {
      STROM_CO_TRY(co_await replace_partitions(logs));
    } else {
      STROM_CO_TRY(co_await raise_starts(logs.front()));
    }
    co_return rows;
  }

 private:
  // Only the removal may take longer than a few requests.
  Deadline step() const {
    return deadline_.earlier(connection_.loop().now() + 2 * connection_.options().request_timeout);
  }

  Task<Result<proto::TruncateLogResponse>> send(proto::TruncateLogRequest request) {
    set_path(request.mutable_table_path(), table_.path);
    request.set_table_id(table_.table_id.value);
    return ask_coordinator<rpc::ApiKey::kTruncateLog>(connection_, std::move(request), Repeat::kAlways,
                                                      step());
  }

  Task<Status> list_partitions() {
    if (!table_.is_partitioned()) {
      listed_.push_back({{table_.path, std::nullopt}, std::nullopt});
      co_return Status();
    }
    Admin admin(connection_);
    for (const auto& one : STROM_CO_TRY(co_await admin.list_partitions(table_.path, {}, step())))
      listed_.push_back({{table_.path, one.partition.name()}, one.id});
    co_return Status();
  }

  Task<Result<std::vector<PartitionOffsets>>> list_offsets() {
    return list_table_offsets(connection_, table_.table_id, listed_, connection_.options().request_timeout);
  }

  Task<Status> replace_partitions(const std::vector<PartitionOffsets>& logs) {
    proto::TruncateLogRequest request;
    for (size_t i = 0; i < listed_.size(); ++i) {
      if (std::ranges::any_of(logs[i], [](const BucketOffsets& log) { return log.end.value > 0; }))
        request.add_partition_ids(listed_[i].id->value);
      const int count = request.partition_ids_size();
      if (count == kPartitionsPerTruncation || (count > 0 && i + 1 == listed_.size()))
        STROM_CO_TRY(co_await send(std::exchange(request, {})));
    }
    co_return Status();
  }

  // After an unclean election a noted offset may be past the log's end. The coordinator therefore accepts
  // offsets only with the leader epochs that were read before the high watermarks that bound them.
  Task<Status> try_raising_starts(const PartitionOffsets& noted) {
    const auto epochs = STROM_CO_TRY(co_await send({})).leader_epochs();
    const PartitionOffsets now = STROM_CO_TRY(co_await list_offsets()).front();
    proto::TruncateLogRequest request;
    for (size_t i = 0; i < std::min({noted.size(), now.size(), static_cast<size_t>(epochs.size())}); ++i) {
      const model::Offset end = std::min(noted[i].end, now[i].end);
      // Another replica may have kept more than the leader. The lake has no offset for an empty log.
      if (end.value == 0 || (table_.options.lake_enabled && noted[i].start >= end)) continue;
      proto::PbStartOffset& start = *request.add_buckets();
      start.set_bucket_id(static_cast<int32_t>(i));
      start.set_offset(end.value);
      start.set_leader_epoch(epochs[static_cast<int>(i)]);
    }
    STROM_CO_TRY(co_await send(std::move(request)));
    co_return Status();
  }

  Task<Status> raise_starts(const PartitionOffsets& noted) {
    const Deadline until = step();
    Backoff backoff(connection_.options().retry);
    while (true) {
      Status raised = co_await try_raising_starts(noted);
      if (raised.code() != ErrorCode::kFencedLeaderEpoch ||
          !co_await connection_.pause(backoff.next(connection_.random()), until))
        co_return raised;
    }
  }

  Connection& connection_;
  const model::TableInfo table_;
  const Deadline deadline_;
  std::vector<ListedPartition> listed_;
};

}  // namespace

Task<Status> check_truncation(Connection& connection, model::TableInfo table, Deadline deadline) {
  LogTruncation truncation(connection, std::move(table), deadline);
  co_return co_await truncation.check();
}

Task<Result<int64_t>> truncate_table(Connection& connection, model::TableInfo table, Deadline deadline) {
  LogTruncation truncation(connection, std::move(table), deadline);
  co_return co_await truncation.run();
}

Task<Result<EmptiedPartitions>> empty_lake_partitions(Connection& connection, LakeRemoval removal,
                                                      Deadline deadline) {
  constexpr int kMaxRemovals = 4;
  EmptiedPartitions emptied;
  for (int i = 0; i < kMaxRemovals && !emptied.is_complete; ++i) {
    const int64_t removed = STROM_CO_TRY(co_await remove_from_lake(connection, removal, deadline)).rows;
    emptied = {emptied.rows + removed,
               removed == 0 || !may_get_late_updates(connection, removal.table, removal.partition)};
  }
  co_return emptied;
}

Task<Result<PartitionPurge>> purge_partition(Connection& connection, model::TableInfo table,
                                             model::PartitionSpec spec, Deadline deadline) {
  if (!table.is_partitioned())
    co_return make_error(ErrorCode::kTableNotPartitioned, "table {} is not partitioned", table.path);
  const auto partition = STROM_CO_TRY(
      model::resolve_partition(table.path, table.partition_keys, spec, model::PartitionUse::kExisting));
  const LakeRemoval removal{.table = table, .partition = partition.name()};
  const Deadline soon = deadline.earlier(connection.loop().now() + 2 * connection.options().request_timeout);
  if (table.options.lake_enabled) STROM_CO_TRY(co_await check_lake_removal(connection, removal, soon));
  const auto dropped = co_await drop_partition(connection, table.path, spec, {.purge = true}, soon);
  if (!dropped.ok() && dropped.code() != ErrorCode::kPartitionNotExists) co_return dropped.error();
  PartitionPurge purge{.dropped = dropped.ok()};
  if (!table.options.lake_enabled) co_return purge;
  auto removed = co_await empty_lake_partitions(connection, removal, deadline);
  if (removed.ok() && !removed->is_complete) {
    removed = make_error(ErrorCode::kInvalidTable,
                         "late rows keep arriving through the historical partition; stop their writers and "
                         "repeat the purge");
  }
  if (!removed.ok()) {
    co_return in_context(removed.error(),
                         "partition {} of {} is dropped, but may still have rows in the lake",
                         partition.qualified_name(), table.path);
  }
  purge.lake_rows = removed->rows;
  co_return purge;
}

Task<Status> purge_deleted_rows(Connection& connection, model::TablePath path, Deadline deadline) {
  proto::PurgeRowsRequest request;
  set_path(request.mutable_table_path(), path);
  co_return co_await order<rpc::ApiKey::kPurgeRows>(connection, std::move(request), Repeat::kAlways,
                                                    deadline);
}

Task<std::optional<std::string>> kept_rows_warning(Connection& connection, model::TableInfo table,
                                                   std::string remedy, Deadline deadline) {
  const Result<bool> has_rows = co_await has_lake_snapshot(connection, table, deadline);
  if (has_rows.ok() ? !*has_rows : !table.options.lake_enabled) co_return std::nullopt;
  if (!table.options.lake_enabled) {
    co_return fmt::format(
        "the lake of {} is disabled and keeps its rows; queries return them again once {} is true",
        table.path, model::kLakeEnabledKey);
  }
  co_return fmt::format(
      "the lake of {} keeps the partition's tiered rows, and queries still return them; to remove them, {}",
      table.path, remedy);
}

}  // namespace strom::client
