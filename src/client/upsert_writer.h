// UpsertWriter: writes the rows of a primary-key table: new ones, new versions, single columns, deletions.
// Works as AppendWriter does: batches per bucket, sent again until they are acknowledged, without being
// written twice. When the servers say that they can hardly store more, it slows down, and so does who writes.
//     auto writer = co_await UpsertWriter::open(connection, {"fluss", "orders"}, {.columns = {"id",
//     "state"}},
//                                               deadline);
//     STROM_CO_TRY(co_await (*writer)->upsert({{int64_t{7}, Value(), "paid"}}, deadline));
//     STROM_CO_TRY(co_await (*writer)->flush(deadline));          // now it is stored, and lookups find it
//     co_await (*writer)->close();
// Writes of one key keep their order. Failures as in AppendWriter. Lives on: the connection's loop. Upstream
// counterpart: client/table/writer/UpsertWriter.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/batch_sender.h"
#include "client/row_router.h"

namespace strom::client {

struct UpsertOptions {
  // Only these are written, others keep their values; with the whole primary key among them. Empty: whole
  // rows, but for a column whose values the servers give.
  std::vector<std::string> columns = {};
  bool overwrite = false;  // the last row wins, whatever the table's merge engine
  WriterOptions writer = {};
};

class UpsertWriter {
 public:
  // kTableNotExist; kNonPrimaryKeyTable for a log table, whose rows are appended; kInvalidTargetColumn.
  static async::Task<Result<std::unique_ptr<UpsertWriter>>> open(Connection& connection,
                                                                 model::TablePath path, UpsertOptions options,
                                                                 async::Deadline deadline);

  const model::TableInfo& table() const { return sender_.table(); }
  const WriterTotals& totals() const { return sender_.totals(); }

  // Takes a row with a value for each column of table().schema; those that are not written are ignored. Waits
  // while memory is full. kCorruptRecord: the row does not fit the table and was not taken; the writer goes
  // on.
  async::Task<Status> upsert(format::RowValue row, async::Deadline deadline);
  // Takes rows in their order, up to the first that does not fit.
  async::Task<Status> upsert_rows(std::vector<format::RowValue> rows, async::Deadline deadline);
  // Deletes the row of this key, if there is one. A row as above, of which only the primary key matters. When
  // single columns are written, these become null, and the row goes with its last value. A row that Fluss's
  // Python or Rust client has put into another bucket is deleted by the next flush() at the latest.
  async::Task<Status> remove(format::RowValue row, async::Deadline deadline);
  async::Task<Status> remove_rows(std::vector<format::RowValue> rows, async::Deadline deadline);

  // Sends what waits and returns when all that was taken before is acknowledged.
  async::Task<Status> flush(async::Deadline deadline);
  // Gives up what is not acknowledged. Must run to its end before the writer goes away.
  async::Task<void> close() { return sender_.close(); }

 private:
  struct Plan;
  class OtherBucketDeletes;
  static Result<Plan> plan_of(const model::TableInfo& table, const std::vector<std::string>& columns,
                              bool overwrite);
  static async::Task<Result<std::unique_ptr<UpsertWriter>>> start(Connection& connection,
                                                                  model::TableInfo table,
                                                                  UpsertOptions options,
                                                                  async::Deadline deadline);
  UpsertWriter(Connection& connection, model::TableInfo table, Plan plan, WriterOptions options);
  async::Task<Status> write(format::RowValue row, format::ChangeType change, async::Deadline deadline);
  bool may_have_misrouted_keys() const {
    return other_deletes_ != nullptr && !is_rebuilt_ && !sender_.has_moved();
  }
  async::Task<Status> flush_other_deletes(async::Deadline deadline);

  RowRouter router_;
  const std::vector<size_t> left_out_;  // columns that are not written
  BatchSender sender_;
  std::shared_ptr<OtherBucketDeletes> other_deletes_;  // It is null unless the table has_other_buckets().
  bool to_other_buckets_ = false;
  bool is_rebuilt_ = false;
};

}  // namespace strom::client
