// LogUploader: one tiering round of one bucket on its leader.
//     fsync -> check CRCs -> upload segments -> merge small ones -> write manifest -> commit -> delete files
// A commit names the manifest that it replaces, so a delayed request cannot undo a later one. That also makes
// orphan cleanup safe without clocks: files that were listed before a successful commit, and that its
// manifest does not refer to, can never be committed. Lives on: the bucket's shard. Upstream counterpart:
// log/remote/LogTieringTask.
#pragma once

#include <functional>

#include "async/runtime.h"
#include "base/metrics.h"
#include "fs/release_permit.h"
#include "model/local_paths.h"
#include "remote/loss.h"
#include "remote/merge/merger.h"
#include "remote/tiered_log.h"

namespace strom::remote {

struct ManifestCommit {
  model::TableBucket bucket;
  std::string path;
  std::string previous_path;  // empty for the first manifest
  model::Offset start;
  model::Offset end;
};

struct CommitResult {
  enum class Outcome { kCommitted, kRejected, kUnknown };
  Outcome outcome = Outcome::kUnknown;
  std::string reason;                    // unless committed
  ErrorCode code = ErrorCode::kStorage;  // of a rejection
};

struct UploadMetrics {
  Rate bytes;
  Distribution time_ms;
};

// The closed segments below `high_watermark` that still need a remote copy, oldest first.
std::vector<log::SegmentInfo> pending_segments(const TieredLog& log, const Retention& retention,
                                               model::Offset high_watermark);

class LogUploader {
 public:
  struct Round {
    Retention retention;
    model::Offset high_watermark;
    size_t max_segments = 1;
    std::function<bool()> cancelled;  // the leader epoch has ended, or the server is stopping
    std::function<async::Task<CommitResult>(ManifestCommit)> commit;
    bool keeps_writers = false;  // in the manifest, where they outlive expiry and compaction
    MergeConfig merge = {};
    bool may_be_forked = false;  // No round of this leader epoch has uploaded or cleaned up yet.
  };
  // `log` has a store. All references outlive the uploader.
  LogUploader(async::Runtime& runtime, TieredLog& log, const UploadMetrics& metrics, Round round)
      : runtime_(runtime), log_(log), store_(*log.store()), metrics_(metrics), round_(std::move(round)) {}

  // If an upload fails, the segments before it are still committed. `remove_orphans` must be set in the first
  // round of a leader epoch and after an error; it has no effect while the audit knows of damage.
  async::Task<Status> run(bool remove_orphans);
  // Whether run() changed the manifest's segments.
  bool changed() const { return changed_; }

  // Commits `segment`, whose files exist, in place of its offsets in `current`, and deletes the segments that
  // are no longer used. The caller has held the audit's turn since before it wrote those files.
  async::Task<Status> replace(std::shared_ptr<const RemoteLog> current, model::RemoteSegment segment);
  static Error cancelled_error();

  // These follow a check of the log's audit, in the same turn.
  // Repairs the damage that loses no row: uploads local segments again, and replaces a lost manifest.
  async::Task<Status> repair();
  // Repairs likewise, then moves the start of the log past the lost offsets, and returns them. A repetition
  // of `request` returns the same.
  async::Task<Result<std::optional<RemoteLoss>>> accept_loss(int64_t request);

 private:
  struct Listing {
    std::vector<std::string> segments;
    std::vector<std::string> manifests;
    std::vector<model::RemoteSegment> replaced = {};  // These were committed, so their file names are known.
  };
  struct Uploaded {
    std::optional<model::RemoteSegment> segment = std::nullopt;
    std::string inline_writers = {};
    bool is_expired = false;  // Retention has deleted it meanwhile, so it needs no copy.
  };
  struct Repair {
    model::RemoteLogManifest manifest;
    std::vector<std::string> added = {};  // the IDs of the uploaded segments
  };
  std::string new_id() const;
  async::Task<Result<Listing>> list_orphans();
  async::Task<Status> leave_forked_series(std::vector<std::string> manifests);
  async::Task<Status> clean_up(bool has_work);
  async::Task<Result<std::optional<model::SchemaId>>> check_segment(log::SegmentInfo segment);
  async::Task<Status> upload_file(const model::RemoteSegment& segment, std::string path,
                                  model::local_paths::LogFileKind kind);
  async::Task<Status> upload_files(const model::RemoteSegment& segment, bool with_writers);
  async::Task<Result<model::RemoteSegment>> upload(log::SegmentInfo segment, bool with_writers = true);
  async::Task<Status> upload_into(log::SegmentInfo segment, Uploaded& outcome);
  // Appends the segments to `next` and their IDs to `added`, up to the first one that fails.
  async::Task<Status> upload_pending(std::vector<log::SegmentInfo> pending, model::RemoteLogManifest& next,
                                     std::vector<std::string>& added);
  // Returns the writer snapshot at the segment's end if the manifest may hold it instead of a file, else "".
  async::Task<std::string> writers_to_inline(log::SegmentInfo segment);
  async::Task<Result<std::string>> read_writers(model::Offset end);
  // On rejection, deletes the manifest and the segments in `added`.
  async::Task<Result<fs::ReleasePermit>> commit(model::RemoteLogManifest manifest,
                                                std::vector<std::string> added);
  // Deletes files that this uploader has written and not committed. All others need a permit.
  async::Task<Status> discard(Listing files);
  async::Task<Status> release(fs::ReleasePermit, Listing files) { return discard(std::move(files)); }
  // log_uploader_repair.cc
  async::Task<Status> use_equal_segments(Repair& repair);
  async::Task<Status> heal(Repair& repair);
  async::Task<Status> heal_base(Repair& repair);
  async::Task<Result<std::vector<model::RemoteSegment>>> upload_range(OffsetRange range, Repair& repair);
  async::Task<Status> commit_repair(Repair repair);
  async::Task<Status> keep_unused_segments(const Repair& repair);

  async::Runtime& runtime_;
  TieredLog& log_;
  LogStore& store_;
  const UploadMetrics& metrics_;
  Round round_;
  std::shared_ptr<const RemoteLog> base_;  // the last committed one
  bool changed_ = false;
};

}  // namespace strom::remote
