// Repeats an UpsertWriter's deletes in the buckets where Fluss's Python and Rust clients put their keys. It
// looks the keys up first, so a table that those clients never wrote gets no further writes. The writer's own
// upserts never go to those buckets, so the deletes can wait. Lives on: the connection's loop.
#pragma once

#include "client/upsert_writer.h"

namespace strom::client {

class UpsertWriter::OtherBucketDeletes {
 public:
  OtherBucketDeletes(Connection& connection, model::TableInfo table, const UpsertOptions& options);

  // Takes the key of a row of the table.
  void add(format::RowValue row);
  bool is_full() const { return keys_.size() >= kMaxKeys; }
  // Deletes the keys that were added before the call, and keeps them after a failure. Calls may overlap.
  async::Task<Status> flush(async::Deadline deadline);

 private:
  static constexpr size_t kMaxKeys = 4096;
  using Keys = std::vector<format::RowValue>;

  async::Task<Result<Keys>> stored_among(Keys keys, async::Deadline deadline);
  async::Task<Status> remove(Keys keys, async::Deadline deadline);

  Connection& connection_;
  const model::TableInfo table_;
  UpsertOptions options_;
  std::vector<size_t> positions_;  // of the key's columns
  Keys keys_;
  uint64_t flushed_ = 0;  // This many keys were added before the first of keys_.
  bool may_read_ = true;
};

}  // namespace strom::client
