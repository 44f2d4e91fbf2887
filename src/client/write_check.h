// WriteCheck: finds the rows that a writer or the servers would refuse, without sending any. One thread at a
// time.
#pragma once

#include <span>

#include "client/connection.h"
#include "client/kv_batch_encoder.h"
#include "client/row_router.h"
#include "client/writer_options.h"

namespace strom::client {

class WriteCheck {
 public:
  // Returns the largest request that a server takes, in bytes; SIZE_MAX if it does not say, as Fluss and
  // earlier releases. It fails with kAuthorization without WRITE on the table.
  static async::Task<Result<size_t>> request_limit(Connection& connection, model::TablePath path,
                                                   async::Deadline deadline);
  static Result<WriteCheck> make(const model::TableInfo& table, size_t request_limit);

  // Fails with kRecordTooLarge, or as the encoding of a key or value does. It leaves NOT NULL to the caller.
  Status add(std::span<const format::RowValue> rows);
  // Returns `options` with batches and requests so small that each row added so far fits beside others.
  WriterOptions fitted(WriterOptions options) const;

 private:
  WriteCheck(model::TableInfo table, RowRouter router, size_t request_limit)
      : table_(std::move(table)), router_(std::move(router)), limit_(request_limit) {}
  Result<size_t> sent_bytes(const format::RowValue& row) const;

  model::TableInfo table_;
  RowRouter router_;
  size_t limit_;
  std::shared_ptr<const KvRowFormat> keyed_;  // It is null for a log table.
  model::DataType row_type_;
  size_t largest_ = 0;
};

}  // namespace strom::client
