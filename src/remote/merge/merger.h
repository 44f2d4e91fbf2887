// Merger: writes the merged segments of one tiering round, which LogUploader then commits with its manifest.
//     read the sources -> check CRCs and offsets -> write one segment -> read it back
// Batches are copied unchanged. Lives on: the bucket's shard, under the audit's turn. Design: decision 87.
// Fluss has no counterpart.
#pragma once

#include <atomic>
#include <functional>

#include "async/runtime.h"
#include "remote/merge/plan.h"
#include "remote/tiered_log.h"

namespace strom::remote {

// Limits the merges of all buckets of a server: their memory, and the deletions that a round leaves behind.
// Any thread.
class MergeBudget {
 public:
  // No merge may run during this call.
  void start_round();
  // Returns false if the merge has to wait for a later round.
  bool acquire(SegmentRun run);
  void release(SegmentRun run) { bytes_ += static_cast<int64_t>(bytes_of(run)); }

 private:
  static constexpr int64_t kMaxSegments = 8192;  // Rounds save up what they do not use.
  std::atomic<int64_t> segments_ = kMaxSegments;
  std::atomic<int64_t> bytes_ = 64 << 20;
};

struct MergeConfig {
  MergePolicy policy = {};
  MergeBudget* budget = nullptr;  // Nothing is merged without one.
  async::Duration round_interval{0};
};

class Merger {
 public:
  struct Merged {
    model::RemoteSegment segment;
    std::vector<model::RemoteSegment> sources;
  };

  // Plans the merges of `committed`, without its first `expired` segments. The references outlive the merger.
  Merger(async::Runtime& runtime, TieredLog& log, const MergeConfig& config, const RemoteLog& committed,
         size_t expired);
  Merger(const Merger&) = delete;
  Merger& operator=(const Merger&) = delete;

  // Returns whether the plan saves enough segments for a commit that would not be needed otherwise.
  bool is_worth_a_commit() const;
  // Returns the segments that were written and verified. A failure is logged and pauses the bucket's merges,
  // but does not fail the round, whose uploads matter more.
  async::Task<std::vector<Merged>> run(std::function<bool()> cancelled);

 private:
  struct Output;
  bool is_paused(const RemoteLog& committed);
  async::Task<Result<model::RemoteSegment>> merge(SegmentRun sources);
  async::Task<Status> read_sources(SegmentRun sources, Output& output);
  async::Task<Status> unite_transactions(SegmentRun sources, Output& output);
  async::Task<Status> write_files(Output& output, const model::RemoteSegment& last);

  async::Runtime& runtime_;
  TieredLog& log_;
  LogStore& store_;
  const MergeConfig& config_;
  const std::string directory_;
  std::vector<model::RemoteSegment> candidates_;
  std::vector<SegmentRun> runs_;  // These refer to `candidates_`.
  bool is_idle_ = false;          // No upload is expected soon.
  std::function<bool()> cancelled_;
  async::Deadline deadline_;
};

}  // namespace strom::remote
