// CurrentRows: looks up the rows that the servers hold under the keys of a write. Calls block; one thread,
// which is not the connection's loop. Errors have the codes of query_errors.h.
#pragma once

#include <memory>
#include <optional>

#include "client/lookuper.h"
#include "sql/write/row_converter.h"
#include "sql/write/write_control.h"

namespace strom::sql {

// Returns the values of the primary key's columns.
format::RowValue key_of(const WritePlan& plan, const format::RowValue& row);

class CurrentRows {
 public:
  using Found = std::vector<std::optional<format::RowValue>>;

  // A found row has the columns at these positions, and then those of the key. `control` and `plan` outlive
  // the object, which looks nothing up until a call needs it.
  CurrentRows(const WriteControl& control, const WritePlan& plan, std::vector<size_t> columns,
              client::KeyBuckets buckets = client::KeyBuckets::kOwn);
  ~CurrentRows();

  Result<Found> find(TableRows keys);
  // The same for the keys of table rows.
  Result<Found> find_rows(const TableRows& rows);
  // For keys that a query has returned, but that their buckets do not have. Fails if one is in another
  // bucket.
  Status check_not_misrouted(TableRows keys);

 private:
  async::Task<Status> open(async::Deadline deadline);
  async::Task<Status> look_up(TableRows keys, Found* found, async::Deadline deadline);
  async::Task<Status> search_buckets(TableRows keys, async::Deadline deadline);

  const WriteControl& control_;
  const WritePlan& plan_;
  const std::vector<size_t> columns_;
  const client::KeyBuckets buckets_;
  std::unique_ptr<client::Lookuper> lookuper_;
};

}  // namespace strom::sql
