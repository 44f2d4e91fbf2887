// StagedWrite: inserts the result of a query in two phases. The first reads and checks every row, and changes
// nothing. The second creates the missing partitions and sends the rows. Calls block; one thread, which is
// not the connection's loop. Errors have the codes of query_errors.h.
#pragma once

#include <set>

#include "sql/write/staged_rows.h"
#include "sql/write/table_writer.h"

namespace strom::sql {

inline constexpr size_t kMaxStatementPartitions = 100'000;

class StagedWrite {
 public:
  // `control` and `plan` outlive the write. The plan's table may be a provisional one.
  StagedWrite(const WriteControl& control, const WritePlan& plan, StagedRows::Limits limits)
      : control_(control), plan_(plan), rows_(plan, limits) {}

  // Makes stage() also refuse the rows that only sending would, for a write that removes the old rows first.
  Status check_ahead();
  // See RowConverter::make() for `targets` and `utc`.
  Status stage(columnar::BatchStream batches, std::vector<size_t> targets, bool utc);
  // The names of the staged rows' partitions.
  const std::set<std::string>& partitions() const { return partitions_; }
  StagedRows& rows() { return rows_; }
  // `writer` is open for `table`, which has the columns of the plan's. It is finished afterwards.
  WriteOutcome send(TableWriter& writer, const model::TableInfo& table);

 private:
  Status note_partitions(const TableRows& rows, const client::RowRouter& router);
  Status create_partitions(const model::TableInfo& table);
  Status send_rows(TableWriter& writer);

  const WriteControl& control_;
  const WritePlan& plan_;
  StagedRows rows_;
  std::optional<client::WriteCheck> check_;
  std::set<std::string> partitions_;  // the names of those that an INSERT writes to
};

}  // namespace strom::sql
