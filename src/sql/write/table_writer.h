// TableWriter: inserts rows into the table of a plan, and says how many the servers acknowledged. Calls
// block; one thread, which is not the connection's loop. Errors have the codes of query_errors.h.
#pragma once

#include <memory>

#include "client/write_check.h"
#include "sql/write/current_rows.h"
#include "sql/write/ingest.h"

namespace strom::client {
class AppendWriter;
class UpsertWriter;
}  // namespace strom::client

namespace strom::sql {

class CompletingWriter;

// How long a cancelled statement waits for its buffered rows. The buffer is small enough for that to suffice.
inline constexpr Millis kCancelGrace{1500};
inline constexpr size_t kWriteBufferBytes = size_t{16} << 20;

class TableWriter {
 public:
  // The arguments outlive the writer.
  TableWriter(const WriteControl& control, const WritePlan& plan);
  ~TableWriter();

  // Must succeed before write(). Fails if the user may not write the table, or if it differs from the plan's.
  Status open();
  // Reopens the writer with smaller batches if the checked rows need them. It must not follow write().
  Status fit(const client::WriteCheck& check);
  // Returns when the rows are buffered. Rows with the same key are applied in the order of writing.
  Status write(TableRows rows);
  // Waits for the buffered rows, also if `so_far` is an error, and closes the writer.
  WriteOutcome finish(const Status& so_far);

 private:
  async::Task<Status> connect(async::Deadline deadline);
  async::Task<Status> send(TableRows rows, async::Deadline deadline);
  async::Task<void> close();
  Status copy_kept_columns(TableRows& rows);

  const WriteControl& control_;
  const WritePlan& plan_;
  CurrentRows current_;
  bool copies_ = false;  // A server cannot keep the omitted columns, so this copies them.
  client::WriterOptions options_;
  std::unique_ptr<client::AppendWriter> appender_;
  std::unique_ptr<client::UpsertWriter> upserter_;
  std::unique_ptr<CompletingWriter> completer_;  // If it is set, it does all the work.
  int64_t taken_ = 0;                            // These two are set by close().
  int64_t written_ = 0;
};

// Returns the check for rows that are to replace others. It fails if the user may not write the table.
Result<client::WriteCheck> open_write_check(const WriteControl& control, const model::TableInfo& table);

// Adds both counts to the message of an error. `unknown` rows were sent, but not acknowledged.
WriteOutcome outcome_of_write(const Status& status, int64_t written, int64_t unknown);
// Adds to an error's message that the statement wrote nothing.
Error before_any_row(Error error);

}  // namespace strom::sql
