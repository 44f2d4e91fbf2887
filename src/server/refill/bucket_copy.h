// BucketCopy: gives one bucket its new rows. Each call can be repeated after any failure, and by several
// coordinators at once, because every batch names the position that it follows. Lives on: the home shard.
// Rationale: docs/decisions/0121-refills.md. Fluss has no counterpart.
#pragma once

#include <optional>

#include "kv/table.h"
#include "server/refill/bucket_link.h"

namespace strom::server {

class BucketCopy {
 public:
  struct Span {
    model::Offset from;
    model::Offset to;
  };

  // `count` is that of the table's refill. `progress` rises with each batch. The references outlive it.
  BucketCopy(const BucketLink& target, const model::TableInfo& table, int64_t count, int64_t& progress);

  // kLogOffsetOutOfRange if the bucket has rows of this refill or a later one. A restore can leave such a log
  // to a table whose count of refills is older.
  async::Task<Status> check_is_unfilled() const;
  // Writes a batch without rows, after which no earlier attempt or refill can write. Returns the log's end.
  async::Task<Result<model::Offset>> claim();

  // The others return once the in-sync replicas have fsynced the rows.
  // Appends a span of a log. Its batches keep their schema unless `is_successor`.
  async::Task<Status> append_log(const BucketLink& source, Span span, bool is_successor);
  // Makes a primary-key bucket equal to `source`, or empty.
  async::Task<Status> replace_rows(const BucketLink* source);
  // Reverses the changelog from `cut` on. `end` is where it ended before this refill, if that is known.
  async::Task<Status> revert_rows(const kv::Table& rows, model::Offset cut, std::optional<model::Offset> end);

  // replace_rows() has found so many rows in the bucket, unless an earlier attempt had finished.
  std::optional<int64_t> found_rows() const { return found_rows_; }

 private:
  class Batch;

  model::SourcePosition done() const { return first_ + (model::kRefillPositions - 1); }
  async::Task<Status> read_position();
  async::Task<Result<model::Offset>> move_to(model::SourcePosition position);
  async::Task<Status> send(Batch& batch);
  async::Task<Status> make_durable();
  async::Task<Result<model::Offset>> append_some(const BucketLink& source, Span span, model::Offset next,
                                                 bool is_successor);
  async::Task<Status> merge(KeyedScan& old, KeyedScan& wanted);
  async::Task<Result<std::vector<model::Offset>>> find_chunks(Span span);
  async::Task<Status> revert_chunk(const kv::Table& rows, Span chunk);

  const BucketLink& target_;
  const model::TableInfo& table_;
  const model::SourcePosition first_;
  int64_t& progress_;
  model::SourcePosition position_;
  model::LeaderEpoch loss_epoch_;
  model::Offset known_from_;
  std::optional<int64_t> found_rows_;
};

}  // namespace strom::server
