// CurrentRows: compares the rows of a write with those that the servers hold under the same keys. Calls
// block; one thread, which is not the connection's loop. Errors have the codes of query_errors.h.
#pragma once

#include <memory>
#include <optional>

#include "sql/write/row_converter.h"
#include "sql/write/write_control.h"

namespace strom::client {
class Lookuper;
}

namespace strom::sql {

class CurrentRows {
 public:
  // The arguments outlive the object, which looks nothing up until a call needs it.
  CurrentRows(const WriteControl& control, const WritePlan& plan);
  ~CurrentRows();

  // For the rows that an UPDATE or DELETE has selected. Fails if the write would be acknowledged but leave
  // one of them as it is, and removes those that were deleted since the query.
  Status keep_changeable(TableRows& rows);
  // Fills in WritePlan::copied. An UPDATE loses the rows that no longer exist.
  Status copy_kept_columns(TableRows& rows);

 private:
  using Found = std::vector<std::optional<format::RowValue>>;

  async::Task<Status> open(async::Deadline deadline);
  async::Task<Status> find(const TableRows* rows, Found* found, async::Deadline deadline);
  async::Task<Status> check_deleted(TableRows keys, async::Deadline deadline);
  Status check_version(const format::RowValue& row, const format::RowValue& stored) const;
  format::RowValue key_of(const format::RowValue& row) const;

  const WriteControl& control_;
  const WritePlan& plan_;
  std::optional<size_t> version_;               // the position of the version column, if an UPDATE sets it
  std::unique_ptr<client::Lookuper> lookuper_;  // It returns the copied columns, the version and the key.
  bool lake_has_more_ = false;                  // The lake may have current rows that the servers lack.
};

}  // namespace strom::sql
