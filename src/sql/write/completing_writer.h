// CompletingWriter: inserts rows that lack columns into a table that takes only whole rows. It copies those
// columns from the stored row, and writes under the condition that they have not changed. Calls block; one
// thread, which is not the connection's loop. Errors have the codes of query_errors.h.
#pragma once

#include <memory>

#include "client/writer_options.h"
#include "sql/write/current_rows.h"
#include "sql/write/ingest.h"

namespace strom::client {
class ConditionalWriter;
}

namespace strom::sql {

class CompletingWriter {
 public:
  // Whether the plan copies columns, and a write that the table ignores can be told from a conflict.
  static bool suits(const WritePlan& plan);

  // The arguments outlive the writer.
  CompletingWriter(const WriteControl& control, const WritePlan& plan);
  ~CompletingWriter();

  // Must succeed before the other calls. False if the servers have no conditional writes.
  Result<bool> open(const client::WriterOptions& options);
  // Returns when the rows are acknowledged. Rows with the same key are applied in their order.
  Status write(TableRows rows);
  // As TableWriter::finish().
  WriteOutcome finish(const Status& so_far);

 private:
  async::Task<Status> connect(client::WriterOptions writer, async::Deadline deadline);
  Result<std::string> encoded_key(const format::RowValue& key) const;
  bool is_outdated(const format::RowValue& row, const format::RowValue& stored) const;
  Result<TableRows> attempt(TableRows rows, bool is_retry);
  Status write_distinct(TableRows rows);
  void report();

  const WriteControl& control_;
  const WritePlan& plan_;
  const std::optional<size_t> version_;  // the column of the versioned merge engine
  CurrentRows current_;                  // It finds the copied columns, and then the version.
  model::DataType key_type_;
  std::unique_ptr<client::ConditionalWriter> writer_;
  int64_t outdated_ = 0;  // Rows that the merge engine ignores count as written.
  int64_t reported_ = 0;  // to WriteControl::acknowledged
};

}  // namespace strom::sql
