// ChangeWriter: sends the rows of an UPDATE or DELETE, each under the condition that the stored row still has
// the values that the statement has read or copied. Calls block; one thread, which is not the connection's
// loop. Errors have the codes of query_errors.h.
#pragma once

#include <memory>

#include "sql/write/current_rows.h"
#include "sql/write/ingest.h"

namespace strom::client {
class ConditionalWriter;
}

namespace strom::sql {

class ChangeWriter {
 public:
  // The arguments outlive the writer.
  ChangeWriter(const WriteControl& control, const WritePlan& plan);
  ~ChangeWriter();

  // Must succeed before the other calls. Fails if the user may not write the table, or if it differs from the
  // plan's.
  Status open(size_t batch_bytes);
  // Whether a leader has refused a batch because its changelog, which has the old rows, was too large.
  bool has_overflowed() const { return has_overflowed_; }
  // False for servers without conditional writes, which apply every row.
  bool is_conditional() const;
  // Sends each delete also to the key's other bucket, if that has the key. The leaders delete only rows with
  // the values that the statement has read.
  void delete_in_both_buckets();
  // Buffers rows of the table, each followed by the values of WritePlan::read. Like flush(), it returns the
  // keys of the rows that were found to be changed or deleted since the last call.
  Result<TableRows> write(TableRows rows);
  Result<TableRows> flush();
  // The number of rows that were changed. No row may be buffered.
  int64_t applied() const;
  // Waits for the buffered rows, also if `so_far` is an error, and closes the writer.
  WriteOutcome finish(const Status& so_far);

 private:
  async::Task<Status> connect(size_t batch_bytes, async::Deadline deadline);
  async::Task<Status> collect(async::Task<Status> call, TableRows* skipped);

  const WriteControl& control_;
  const WritePlan& plan_;
  std::vector<size_t> looked_up_;  // the copied columns that the query does not return
  CurrentRows current_;
  std::optional<CurrentRows> in_other_buckets_;
  std::unique_ptr<client::ConditionalWriter> writer_;
  bool has_overflowed_ = false;
  bool flush_failed_ = false;
  uint64_t reported_ = 0;  // to WriteControl::acknowledged
};

}  // namespace strom::sql
