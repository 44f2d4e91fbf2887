// LogAudit: finds and remembers the damage of one bucket's remote log. It compares the committed manifest
// with the directory, reads segments back, and rebuilds a lost manifest in memory. LogUploader commits the
// repairs. A store that is unreachable gives an error, and never counts as damage. Lives on: the bucket's
// shard, as a part of a TieredLog. Design: decision 46.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "async/turns.h"
#include "remote/loss.h"
#include "remote/segment_files.h"
#include "remote/tiered_log.h"

namespace strom::remote {

// A manifest that failed to load because it is missing or corrupt.
struct LostManifest {
  model::RemoteLogNode node;
  // The bucket directories in which it was looked for, in order, and the one to which it was committed.
  std::vector<std::string> directories;
  std::string reason;
};

class LogAudit {
 public:
  enum class Depth : uint8_t {
    kRequested,  // nothing, except in a new leader epoch, after a request, and while there is damage
    kRoutine,    // the manifest, and the files of every segment
    kFull,       // those, and what the scrub has queued
  };

  LogAudit(async::EventLoop& loop, TieredLog& log) : log_(log), turns_(loop) {}

  // A check and the commits that follow it hold this turn.
  async::Task<async::Turns::Turn> take_turn() { return turns_.next(); }
  // For the leader of `epoch`. What was found before an error is kept.
  async::Task<Status> check(model::LeaderEpoch epoch, Depth depth);
  // Whether a check should not wait for the next round.
  bool is_requested() const { return requested_; }
  void request_check();
  // Leaves the requested check to the next round.
  void defer_request() {
    requested_ = false;
    needs_listing_ = true;
  }
  // The number of requests that the last listing of the bucket took on an object store.
  size_t listing_pages() const { return listing_pages_; }
  // A read of this offset has failed.
  void suspect(const model::RemoteSegment& segment, model::Offset offset);
  // Records the outcome of loading the manifest.
  void set_lost_manifest(std::optional<LostManifest> lost) { lost_manifest_ = std::move(lost); }
  const std::optional<LostManifest>& lost_manifest() const { return lost_manifest_; }
  bool is_manifest_lost() const { return lost_manifest_.has_value(); }
  // Succeeds if the manifest failed to load because it is missing or corrupt, and not because of an outage.
  async::Task<Status> confirm_lost_manifest(Error failure);

  // Returns whether the segment's copy of these offsets can be relied on, after restoring it if possible.
  // Any replica calls this before it deletes a local segment.
  async::Task<Result<bool>> confirm_copy(const RemoteLog& remote, model::RemoteSegment segment,
                                         OffsetRange offsets);
  // Uploads a damaged segment again if the local log has the same one, and returns whether it did.
  async::Task<Result<bool>> restore(const RemoteLog& remote, model::RemoteSegment segment);

  // Queues all segments for scrub_step().
  void start_scrub();
  bool is_scrubbing() const { return !scrub_queue_.empty(); }
  // Checks the CRCs of the next few megabytes, and returns how many bytes it read.
  async::Task<Result<uint64_t>> scrub_step();

  const DamageBySegment& damage() const { return damage_; }
  // Whether the committed manifest is missing or corrupt, so that the one in memory must be committed.
  bool needs_commit() const;
  // Whether the directory may hold files that a repair needs, so that no orphan may be deleted.
  bool has_damage() const { return !damage_.empty() || needs_commit(); }
  std::optional<RemoteLoss> loss() const;
  // The description of the loss that the server has last written to its log.
  std::string& logged_loss() { return logged_loss_; }
  // Whether damage has appeared since the last call.
  bool take_news() { return std::exchange(has_news_, false); }
  // A commit is about to repair the segment. In case it fails, the next check starts over.
  void forget_damage(const std::string& segment) {
    damage_.erase(segment);
    needs_listing_ = needs_rebuild_ = true;
  }
  // Forgets the damage of offsets that are no longer in the manifest.
  void prune();

  // The last loss that an operator accepted, for a repeated request whose first response was lost.
  struct Accepted {
    int64_t request = 0;
    RemoteLoss loss;
  };
  std::optional<Accepted>& accepted() { return accepted_; }

 private:
  using RemoteLogRef = std::shared_ptr<const RemoteLog>;
  // Why a segment is examined.
  struct Concern {
    std::optional<model::Offset> failed_read = std::nullopt;
    bool scan_if_rewritten = false;  // otherwise the scrub reads it later
  };

  // log_audit.cc
  async::Task<Result<RemoteLogRef>> load();
  async::Task<Status> rebuild(LostManifest lost);
  async::Task<Result<FilesBySegment>> check_directory(const RemoteLog& remote);
  async::Task<Status> check_files(const RemoteLog& remote);
  std::span<const model::RemoteSegment> served_segments(const RemoteLog& remote) const;
  async::Task<Status> confirm_damage(const RemoteLog& remote);
  void record(const model::RemoteSegment& segment, std::optional<SegmentDamage> found);
  SegmentDamage missing(const RemoteLog& remote, const model::RemoteSegment& segment) const;
  // log_audit_segment.cc
  async::Task<Status> examine(const RemoteLog& remote, model::RemoteSegment segment, Concern concern);
  async::Task<Status> examine_listed(const RemoteLog& remote, const model::RemoteSegment& segment,
                                     const std::vector<fs::FileEntry>& entries, Concern concern);
  async::Task<Result<bool>> is_corrupt_at(const RemoteLog& remote, const model::RemoteSegment& segment,
                                          model::Offset offset);
  async::Task<Status> scan(const RemoteLog& remote, const model::RemoteSegment& segment, int64_t modified_ms,
                           bool is_marked);
  async::Task<Status> check_hints(const RemoteLog& remote, const model::RemoteSegment& segment,
                                  const std::vector<fs::FileEntry>& entries);

  TieredLog& log_;
  async::Turns turns_;
  DamageBySegment damage_;
  std::optional<LostManifest> lost_manifest_;
  std::string damaged_manifest_;  // the committed path, if the manifest was lost after it was loaded
  std::map<std::string, model::Offset> suspects_;  // by segment ID
  // The modification times at which files that looked rewritten were read or queued, by segment ID.
  std::map<std::string, int64_t> rewritten_;
  std::set<std::string> without_hints_;  // the segments whose missing indexes have been logged
  std::vector<std::string> listed_;      // the sorted segment directories of the last listing
  std::deque<OffsetRange> scrub_queue_;
  std::optional<Accepted> accepted_;
  std::string logged_loss_;
  model::LeaderEpoch epoch_{-1};
  size_t listing_pages_ = 1;
  bool needs_listing_ = true;
  bool needs_rebuild_ = true;  // if the manifest is lost, even though the segment directories are unchanged
  bool requested_ = false;
  bool has_news_ = false;
};

}  // namespace strom::remote
