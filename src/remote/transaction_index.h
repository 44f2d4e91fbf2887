// TransactionIndex: finds a topic's aborted ranges. Those of the active segment are in memory, and those of
// any other in the writer snapshot at its end, which is rebuilt if it is lost. It keeps two offsets for each
// segment that it has seen, and the ranges of the last few. Lives on: the bucket's shard, in a TieredLog.
// Format: docs/formats/transaction-log.md. Fluss has no counterpart.
#pragma once

#include <deque>
#include <map>

#include "remote/tiered_log.h"

namespace strom::remote {

// Errors of all calls: those of rebuild_writers(), and kStorage while another call rebuilds a snapshot.
class TransactionIndex {
 public:
  using Ranges = std::vector<model::AbortedRange>;
  struct Found {
    Ranges ranges;
    bool has_met_base = false;  // Compaction has removed markers that may belong to these offsets.
  };

  TransactionIndex(async::EventLoop& loop, TieredLog& log) : loop_(loop), log_(log) {}

  // See TieredLog::aborted(). kLogOffsetOutOfRange if `from` has expired.
  async::Task<Result<Found>> find(model::Offset from, model::Offset to);
  // Returns the manifest's entry for a closed local segment, which says "unknown" after any error.
  async::Task<model::SegmentTransactions> summarize(log::SegmentInfo segment);
  // Returns the ranges of the markers in the logical range of a segment in that directory.
  async::Task<Result<Ranges>> aborted_in(std::string directory, model::RemoteSegment segment);
  // See TieredLog::stable_end().
  async::Task<Result<model::Offset>> stable_end(std::shared_ptr<const RemoteLog> remote);

 private:
  static constexpr size_t kCachedRanges = 4;
  static constexpr size_t kCachedSummaries = 4096;

  // The part of a closed segment, local or remote, that belongs to the log.
  struct Part {
    std::string key;
    model::Offset start;
    model::Offset end;
    uint64_t generation = 0;  // of a local one
    std::string directory = {};
    std::optional<model::RemoteSegment> remote = std::nullopt;

    // Whether the summary's oldest open transaction is that at `end`.
    bool ends_with_file() const { return !remote || remote->end == end; }
  };
  struct Loaded {
    std::string key;
    model::SegmentTransactions summary;
    Ranges ranges;
  };

  Part local_part(const log::SegmentInfo& segment) const;
  static Part remote_part(std::string directory, model::RemoteSegment segment);
  async::Task<Result<Part>> remote_part_at(model::Offset offset);
  async::Task<Result<model::SegmentTransactions>> summary_of(const Part& part);
  async::Task<Result<std::shared_ptr<const Loaded>>> load(const Part& part);
  async::Task<Result<log::TransactionState>> rebuild(const Part& part);

  async::EventLoop& loop_;
  TieredLog& log_;
  std::map<std::string, model::SegmentTransactions> summaries_;
  std::deque<std::shared_ptr<const Loaded>> loaded_;  // newest last
  bool rebuilds_ = false;
};

}  // namespace strom::remote
