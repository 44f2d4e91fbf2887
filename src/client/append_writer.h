// AppendWriter: appends rows to a log table. Rows are collected into one batch per bucket, encoded in the
// table's format and sent to the bucket's leader; what was not acknowledged is sent again in the same order
// until it is, without being written twice.
//     auto writer = co_await AppendWriter::open(connection, {"fluss", "readings"}, {}, deadline);
//     STROM_CO_TRY(co_await (*writer)->append({{"roof", 21.5}}, deadline));
//     STROM_CO_TRY(co_await (*writer)->flush(deadline));          // now it is stored
//     co_await (*writer)->close();
// It continues after a rebuild of its table, unless it is repeatable or has taken encoded records.
// A failure that does not pass ends the writer: every later call returns it, and which rows are in the table
// is known only of those that flush() or `on_batch` told. Lives on: the connection's loop. Upstream
// counterpart: client/table/writer/AppendWriter.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/batch_sender.h"
#include "client/row_router.h"
#include "format/column_block.h"

namespace strom::client {

// Records that are encoded already: the records section of a batch (docs/formats/log-batch.md) in the
// table's format and newest schema, without change types; for ARROW one record batch message.
struct EncodedRecords {
  std::optional<std::string> partition;  // its name; for a partitioned table
  model::BucketId bucket;
  Slice records;
  int32_t row_count = 0;
  std::optional<uint32_t> crc;  // of `records` (CRC-32C): who appends them again and again computes it once
};

class AppendWriter {
 public:
  // kTableNotExist; kInvalidTable for a table with a primary key, whose rows are upserted, not appended.
  static async::Task<Result<std::unique_ptr<AppendWriter>>> open(Connection& connection,
                                                                 model::TablePath path, WriterOptions options,
                                                                 async::Deadline deadline);

  const model::TableInfo& table() const { return sender_.table(); }
  const WriterTotals& totals() const { return sender_.totals(); }

  // Takes a row with a value for each column of table().schema. Waits while memory is full. kCorruptRecord:
  // the row does not fit the table and was not taken; the writer goes on.
  async::Task<Status> append(format::RowValue row, async::Deadline deadline);
  // Takes rows in their order, up to the first that does not fit.
  async::Task<Status> append_rows(std::vector<format::RowValue> rows, async::Deadline deadline);
  // Like append_rows() with the block's rows, but several times cheaper for an ARROW table if the block has
  // the type table().schema.row_type(). It may exceed WriterOptions::memory_bytes by the size of the block.
  async::Task<Status> append_block(format::ColumnBlock block, async::Deadline deadline);
  // One batch as it is. The caller has chosen the bucket.
  async::Task<Status> append_encoded(EncodedRecords records, async::Deadline deadline);

  // Sends what waits and returns when all that was taken before is acknowledged.
  async::Task<Status> flush(async::Deadline deadline) { return sender_.flush(deadline); }
  // Gives up what is not acknowledged. Must run to its end before the writer goes away.
  async::Task<void> close() { return sender_.close(); }

 private:
  AppendWriter(Connection& connection, model::TableInfo table, RowRouter router, WriterOptions options);
  // Adds the rows from `first` on, and returns the first that would have to wait or would fail.
  size_t add_ready_rows(const format::arrow::BlockRows& rows, size_t first);

  RowRouter router_;
  const model::DataType row_type_;
  BatchSender sender_;
};

}  // namespace strom::client
