// PutCondition: what a conditional put expects of the rows that it changes, and which of its records were
// skipped. A record counts as applied exactly if the changelog has its key, so that the outcome of a retried
// put can be read from the batch that the first attempt logged. Used on the bucket's shard until the put has
// returned. Format: docs/formats/rpc.md. Rationale: docs/decisions/0089-conditional-writes.md.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "kv/ports.h"
#include "kv/table.h"

namespace strom::kv {

class PutCondition {
 public:
  // `columns` are positions in the put's schema. `expected` is a KV batch with one record for each of the
  // put's. Its row has the expected values in `columns`; a record without a row expects that the key has
  // none.
  PutCondition(std::vector<int32_t> columns, Slice expected)
      : columns_(std::move(columns)), expected_(std::move(expected)) {}

  // Must precede the other calls. `records` is the put's valid KV batch, whose schema `table` knows.
  // kInvalidTargetColumn if a column does not exist, or was dropped. No error is retriable.
  Status bind(std::shared_ptr<const Table> table, Slice records);
  // Returns whether `stored` is the row that the record expects. Its schema is a prefix of the newest.
  Result<bool> holds(size_t record, const std::optional<StoredRow>& stored);
  // Notes that the record has not changed its row. Records come in ascending order.
  void skip(size_t record) { skipped_.push_back(static_cast<int32_t>(record)); }
  // Notes that the outcome is that of the changelog batch at `base`, whatever the merge has found.
  void defer_to(model::Offset base) { logged_at_ = base; }

  // Returns the positions of the skipped records, in ascending order. The put's batch is below `committed`.
  // kUnknownServerError if the outcome is unknown, because that batch is gone or corrupt.
  async::Task<Result<std::vector<int32_t>>> outcome(Changelog& changelog, model::Offset committed);

 private:
  Status map_columns(model::SchemaId schema);
  Result<std::vector<int32_t>> skipped_in(ByteView logged) const;

  std::vector<int32_t> columns_;  // After bind(), these are positions in the newest schema.
  const Slice expected_;
  std::shared_ptr<const Table> table_;
  Slice records_;
  model::SchemaId schema_{};
  std::vector<format::KvRecord> expected_rows_;
  MadeRows made_;
  std::vector<int32_t> skipped_;
  std::optional<model::Offset> logged_at_;
};

}  // namespace strom::kv
