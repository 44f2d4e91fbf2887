// RowConverter: turns Arrow batches into rows that the table of a plan accepts. Pure; any thread. All errors
// are kQueryInvalid.
#pragma once

#include <functional>
#include <set>
#include <vector>

#include "client/row_router.h"
#include "columnar/batch.h"
#include "sql/write/write_plan.h"

namespace strom::sql {

// Rows with a value or a null for each column of a table.
using TableRows = std::vector<format::RowValue>;

class RowConverter {
 public:
  // `targets` has the table position of each column of a batch. Two columns may share a position if at most
  // one of them has a value in each row. The last columns are those of WritePlan::read. `plan` outlives the
  // converter. See exact_values() for `utc`.
  static Result<RowConverter> make(const WritePlan& plan, std::vector<size_t> targets, bool utc);

  // Receives a warning for each column whose values are rounded or ignored, or lose leading zeros.
  void warn_with(std::function<void(const std::string&)> warn) { warn_ = std::move(warn); }

  // Passes all rows of the stream to `consume`, in their order and a few thousand at a time.
  Status convert_all(columnar::BatchStream& batches, const std::function<Status(TableRows)>& consume) const;
  const client::RowRouter& router() const { return router_; }

 private:
  RowConverter(const WritePlan& plan, std::vector<size_t> targets, client::RowRouter router, bool utc)
      : plan_(plan), targets_(std::move(targets)), router_(std::move(router)), utc_(utc) {}
  Result<TableRows> convert(const arrow::RecordBatch& slice) const;
  Status check_nulls(const TableRows& rows, size_t position) const;
  bool names_stored_rows(size_t position) const;

  const WritePlan& plan_;
  std::vector<size_t> targets_;
  client::RowRouter router_;
  bool utc_;
  std::function<void(const std::string&)> warn_;
  // These columns have had a warning of rounding or, counted from the last column on, of ignored values.
  mutable std::set<size_t> warned_;
  mutable std::set<size_t> warned_of_zeros_;
};

}  // namespace strom::sql
