// RecordSearch: finds a record of a topic by its own timestamp, in both tiers. It reads only the spans whose
// highest timestamp can matter (log/record_times.h). Lives on: the stack of one search, on the bucket's
// shard.
#pragma once

#include "async/worker.h"
#include "kafka/stored_batch.h"
#include "remote/loss.h"
#include "remote/tiered_log.h"

namespace strom::remote {

class RecordSearch {
 public:
  struct Query {
    OffsetRange offsets;  // must be committed; those before the log's start are left out
    // The first record with at least this timestamp. Without it, the first record with the highest one.
    std::optional<model::Timestamp> at_least;
    async::Deadline deadline;
  };

  // All references outlive it. Records are decompressed on `pool`.
  RecordSearch(TieredLog& log, async::EventLoop& loop, async::Worker& pool, Query query)
      : log_(log), loop_(loop), pool_(pool), query_(query) {}

  // Errors: those of TieredLog::read(), and kRequestTimeOut. Segments that lacked an index keep the one that
  // they got, so a retry continues.
  async::Task<Result<std::optional<kafka::TimedOffset>>> run();

 private:
  // The part of a segment that is searched.
  struct Piece {
    OffsetRange offsets;
    std::optional<model::Timestamp> max_time;
    const model::RemoteSegment* remote = nullptr;  // in remote_; null for a local segment
    model::Offset local_base{0};
    std::vector<log::TimeSpan> spans = {};  // if they are loaded
  };

  async::Task<Result<std::vector<Piece>>> list_pieces();
  async::Task<Status> search_all();
  async::Task<Status> load_spans(Piece& piece);
  async::Task<Status> search_piece(Piece& piece);
  async::Task<Status> search_span(const Piece& piece, log::TimeSpan span);
  async::Task<Status> search_batches(Slice batches, OffsetRange offsets);
  // Whether a record at this offset or after it, with at most this timestamp, could be a better result.
  bool may_improve(kafka::TimedOffset bound) const;
  Status check_deadline() const;

  TieredLog& log_;
  async::EventLoop& loop_;
  async::Worker& pool_;
  const Query query_;
  std::shared_ptr<const RemoteLog> remote_;
  const model::RemoteSegment* reading_ = nullptr;  // the remote segment that was used last
  std::optional<kafka::TimedOffset> best_;
};

}  // namespace strom::remote
