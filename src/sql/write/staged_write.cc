#include "sql/write/staged_write.h"

#include "client/new_partitions.h"
#include "model/historical.h"
#include "sql/query_errors.h"

namespace strom::sql {

Status StagedWrite::note_partitions(const TableRows& rows, const client::RowRouter& router) {
  if (!plan_.table.is_partitioned()) return {};
  for (const format::RowValue& row : rows) partitions_.insert(STROM_TRY(router.partition(row)));
  if (partitions_.size() <= kMaxStatementPartitions) return {};
  return make_error(kQueryInvalid, "a statement can write to at most {} partitions", kMaxStatementPartitions);
}

Status StagedWrite::check_ahead() {
  check_ = STROM_TRY(open_write_check(control_, plan_.table));
  return {};
}

Status StagedWrite::stage(columnar::BatchStream batches, std::vector<size_t> targets, bool utc) {
  RowConverter converter = STROM_TRY(RowConverter::make(plan_, std::move(targets), utc));
  converter.warn_with(control_.source.warn);
  return converter.convert_all(batches, [&](const TableRows& rows) -> Status {
    STROM_TRY(control_.check_running());
    STROM_TRY(note_partitions(rows, converter.router()));
    if (const Status valid = check_ ? check_->add(rows) : Status(); !valid.ok())
      return Error{kQueryInvalid, valid.error().message};
    return rows_.add(rows);
  });
}

// The writer would create them too, but a refusal would then come after some of the rows.
Status StagedWrite::create_partitions(const model::TableInfo& table) {
  if (partitions_.empty()) return {};
  const auto existing =
      control_.source.ask(&client::Admin::list_partitions, table.path, model::PartitionSpec());
  if (!existing.ok()) return write_failure(existing.error());
  std::set<std::string> missing = partitions_;
  for (const client::PartitionInfo& known : *existing) missing.erase(known.partition.name());
  const model::Timestamp now(control_.source.connection.runtime().clock().wall_ms());
  // The writer sends these rows to the historical partition.
  std::erase_if(missing, [&](const std::string& name) {
    return table.options.lake_historical_partition && model::is_expired_partition(table, name, now);
  });
  auto further = static_cast<int32_t>(missing.size());
  for (const std::string& name : missing) {
    STROM_TRY(control_.check_running());
    const auto partition = STROM_TRY(model::ResolvedPartition::from_name(table.partition_keys, name));
    // Only the first request checks that all fit, since other writers may create some of the later ones.
    STROM_TRY(control_.run([&](async::Deadline until) {
      return client::create_partition_before_others(control_.source.connection, table.path, partition.spec(),
                                                    std::max(std::exchange(further, 0) - 1, 0), until);
    }));
  }
  return {};
}

Status StagedWrite::send_rows(TableWriter& writer) {
  if (check_) STROM_TRY(writer.fit(*check_));
  STROM_TRY(rows_.rewind());
  while (true) {
    TableRows rows = STROM_TRY(rows_.next());
    if (rows.empty()) return {};
    STROM_TRY(writer.write(std::move(rows)));
  }
}

WriteOutcome StagedWrite::send(TableWriter& writer, const model::TableInfo& table) {
  const Status created = create_partitions(table);
  return writer.finish(created.ok() ? send_rows(writer) : created);
}

}  // namespace strom::sql
