#include "remote/log_uploader.h"

#include <algorithm>
#include <set>

#include "async/join.h"
#include "base/logging.h"
#include "base/uuid.h"
#include "fs/concurrent.h"
#include "fs/limits.h"
#include "fs/uri.h"
#include "log/discard.h"
#include "model/remote_log_paths.h"
#include "remote/log_audit.h"
#include "remote/manifest_rebuild.h"
#include "remote/record_times.h"
#include "remote/segment_files.h"
#include "remote/segment_reader.h"
#include "remote/transaction_index.h"

namespace strom::remote {

using async::Task;
using model::Offset;
using model::RemoteLogManifest;
using model::RemoteSegment;
using model::local_paths::LogFileKind;

namespace {

constexpr size_t kUploadCheckBytes = 1 << 20;
// The parts of one keep an object store busy while the other is checked, begun or completed.
constexpr size_t kSegmentUploadsAtOnce = 2;
constexpr uint64_t kSeries = 1 << 20;  // A generation then fits into a JSON reader's double.
constexpr size_t kMaxInlineWritersBytes = 16 << 10;

std::string file_name_of(const std::string& path) { return path.substr(path.rfind('/') + 1); }

std::string manifest_dir_of(const RemoteLog& log) {
  return fmt::format("{}/{}", log.directory, model::remote_paths::kManifestDir);
}

// Two logs that have the same batch at an offset also have the same batches before it.
Task<Result<bool>> has_batches_of(TieredLog& tiers, SegmentReader& reader, Offset end) {
  if (end > tiers.local().end_offset()) co_return false;
  const auto remote = STROM_CO_TRY(co_await reader.header_of(end - 1));
  const auto read = STROM_CO_TRY(co_await tiers.read({.from = end - 1, .upper_bound = end, .max_bytes = 1}));
  const auto own = format::LogBatchHeader::parse(read.records.view());
  co_return own.ok() && own->crc == remote.crc && own->commit_timestamp == remote.commit_timestamp;
}

// After a loss, an upload that was never committed may have the only copy of acknowledged rows.
Task<Status> set_aside_if_unique(TieredLog& tiers, std::string directory, std::string id) {
  LogStore& store = *tiers.store();
  const auto segment = STROM_CO_TRY(co_await describe_segment(store, directory, id));
  // Retention and compaction have asked for the deletion of earlier rows.
  const Offset start = std::max(STROM_CO_TRY(co_await tiers.start()), tiers.base_end());
  if (!segment || segment->compacted || segment->end <= start) co_return Status();
  SegmentReader reader(store.loop(), store.files(), nullptr, directory, *segment);
  const Result<bool> is_copy = co_await has_batches_of(tiers, reader, segment->end);
  const log::Evidence evidence{
      .reason = fmt::format("the log lacks rows of the uncommitted upload {}/{}", directory, id),
      .proof = is_copy.ok() && *is_copy ? log::Proof::kStoredElsewhere : log::Proof::kNone,
      .reads = is_copy.ok() ? Status() : is_copy.error()};
  // The marker prevents another download if the deletion fails.
  const std::string marker = fmt::format("{}/{}/downloaded", directory, id);
  if (STROM_CO_TRY(log::decide_discard(evidence)) == log::Disposal::kDelete ||
      STROM_CO_TRY(co_await store.files().read(store.loop(), marker)))
    co_return Status();
  log::LogDirectory& data = tiers.local().directory();
  const auto reserve = [&, aside = data.aside()]() -> Result<std::string> {
    if (STROM_TRY(aside.disk.space(data.path())).free_bytes >= 2 * segment->bytes)
      return aside.reserve(tiers.local().path(), evidence.reason);
    return make_error(ErrorCode::kStorage, "failed to set {}/{} aside; free disk space", directory, id);
  };
  const auto to = STROM_CO_TRY(co_await async::run_on(data.runtime().pool(), store.loop(), reserve));
  const std::string from = segment_file(directory, *segment, LogFileKind::kLog);
  STROM_CO_TRY(co_await store.files().download(store.loop(), {from, to + "/" + file_name_of(from)}));
  co_return co_await store.files().write(store.loop(), marker, {});
}

}  // namespace

std::vector<log::SegmentInfo> pending_segments(const TieredLog& log, const Retention& retention,
                                               Offset high_watermark) {
  const Offset copied = log.last_remote() != nullptr ? log.last_remote()->manifest.copied_end : Offset(0);
  std::vector<log::SegmentInfo> segments = log.local().segments();
  // Retention is about to delete those before this bound.
  const Offset from = std::max(copied, retention.local_bound(segments, Offset(0)));
  std::erase_if(segments, [&](const log::SegmentInfo& segment) {
    return segment.active || segment.bytes == 0 || segment.end_offset <= from ||
           segment.end_offset > high_watermark;
  });
  return segments;
}

Error LogUploader::cancelled_error() {
  return make_error(ErrorCode::kNotLeaderOrFollower, "the leader has changed or the server is shutting down");
}

std::string LogUploader::new_id() const {
  const uint64_t high = runtime_.random();
  return make_uuid(high, runtime_.random());
}

Task<Status> LogUploader::run(bool remove_orphans) {
  base_ = STROM_CO_TRY(co_await log_.remote());
  if (base_->rebuilt) co_return Status();  // Only a repair commits it.
  remove_orphans = remove_orphans && !log_.audit().has_damage();
  std::vector<log::SegmentInfo> pending = pending_segments(log_, round_.retention, round_.high_watermark);
  pending.resize(std::min(pending.size(), round_.max_segments));
  const size_t expired = round_.retention.expired_count(base_->manifest);
  Merger merger(runtime_, log_, round_.merge, *base_, expired);
  const bool has_work = !pending.empty() || expired > 0 || merger.is_worth_a_commit();
  const std::string loaded_path = base_->committed_path;
  Status cleaned;
  // The node must exist before the first segment does: it tells the coordinator to clean up after a drop.
  const bool has_cleaned = remove_orphans || base_->committed_path.empty();
  if (has_cleaned) cleaned = co_await clean_up(has_work);
  // Once the cleanup has committed, earlier attempts are fenced. Its failure then stops merges, but no
  // upload.
  if (!has_work || (!cleaned.ok() && base_->committed_path == loaded_path)) co_return cleaned;

  if (round_.may_be_forked && !has_cleaned) {
    Listing orphans = STROM_CO_TRY(co_await list_orphans());
    STROM_CO_TRY(co_await leave_forked_series(std::move(orphans.manifests)));
  }
  // A successor can disprove only a manifest of a series that it knows.
  if (base_->manifest.generation == 0) STROM_CO_TRY(co_await commit(base_->manifest, {}));

  RemoteLogManifest next = base_->manifest;
  std::vector<std::string> added;
  Status uploaded = co_await upload_pending(std::move(pending), next, added);
  if (round_.keeps_writers && !added.empty())
    next.writers = STROM_CO_TRY(co_await read_writers(next.copied_end));
  Listing obsolete;
  for (size_t i = 0; i < expired; ++i) obsolete.replaced.push_back(next.segments[i]);
  next.segments.erase(next.segments.begin(), next.segments.begin() + static_cast<ptrdiff_t>(expired));
  STROM_CHECK(next.copied_end >= base_->manifest.copied_end, "the end of the remote log moves back");
  const size_t count = added.size();
  if (uploaded.ok()) uploaded = std::move(cleaned);
  if (uploaded.ok()) {
    for (Merger::Merged& merged : co_await merger.run(round_.cancelled)) {
      for (const RemoteSegment& source : merged.sources) obsolete.replaced.push_back(source);
      added.push_back(merged.segment.id);
      next.replace(std::move(merged.segment));
    }
  }
  if (added.empty() && expired == 0) co_return uploaded;
  const auto permit = STROM_CO_TRY(co_await commit(std::move(next), std::move(added)));
  changed_ = true;
  log_info("remote", "committed remote log bucket={} table={} uploaded={} expired={} merged={} end={}",
           base_->manifest.bucket, base_->manifest.path, count, expired, obsolete.replaced.size() - expired,
           base_->manifest.copied_end);
  STROM_CO_TRY(co_await release(permit, std::move(obsolete)));
  co_return uploaded;
}

Task<Status> LogUploader::upload_into(log::SegmentInfo segment, Uploaded& outcome) {
  STROM_CHECK(segment.end_offset <= round_.high_watermark, "an upload passes the high watermark");
  outcome.inline_writers = co_await writers_to_inline(segment);
  Result<RemoteSegment> copy = co_await upload(segment, outcome.inline_writers.empty());
  outcome.is_expired = !copy.ok() && segment.end_offset <= log_.local().start_offset();
  if (!outcome.is_expired) outcome.segment = STROM_CO_TRY(std::move(copy));
  co_return Status();
}

Task<Status> LogUploader::upload_pending(std::vector<log::SegmentInfo> pending, RemoteLogManifest& next,
                                         std::vector<std::string>& added) {
  if (pending.empty()) co_return Status();
  // A power loss must not take offsets from the local log that the remote log has.
  STROM_CO_TRY(co_await log_.local().flush());
  std::vector<Uploaded> outcomes(pending.size());
  const auto upload_one = [&](size_t i) { return upload_into(pending[i], outcomes[i]); };
  const size_t at_once = fs::local_path(base_->directory).ok() ? 1 : kSegmentUploadsAtOnce;
  Status uploaded = co_await fs::run_concurrently(store_.loop(), pending.size(), at_once, upload_one);
  bool has_gap = false;
  Listing stranded;
  for (size_t i = 0; i < pending.size(); ++i) {
    std::optional<RemoteSegment>& segment = outcomes[i].segment;
    if (!segment) {
      has_gap = has_gap || !outcomes[i].is_expired;
    } else if (has_gap) {
      stranded.segments.push_back(segment->id);
    } else {
      added.push_back(segment->id);
      next.append(*std::move(segment));
      if (next.copied_end == pending[i].end_offset)
        next.inline_writers = std::move(outcomes[i].inline_writers);
    }
  }
  STROM_CHECK(!has_gap || !uploaded.ok(), "a segment of {} was skipped without an error", base_->directory);
  (void)co_await discard(std::move(stranded));  // Otherwise the next round's cleanup does it.
  co_return uploaded;
}

Task<Status> LogUploader::replace(std::shared_ptr<const RemoteLog> current, RemoteSegment segment) {
  base_ = std::move(current);
  Listing obsolete;
  for (const RemoteSegment& old : base_->manifest.segments) {
    if (old.logical_start >= segment.logical_start && old.logical_end <= segment.logical_end)
      obsolete.segments.push_back(old.id);
  }
  std::vector<std::string> added{segment.id};
  RemoteLogManifest next = base_->manifest;
  next.replace(std::move(segment));
  const auto permit = STROM_CO_TRY(co_await commit(std::move(next), std::move(added)));
  co_return co_await release(permit, std::move(obsolete));
}

Task<Result<LogUploader::Listing>> LogUploader::list_orphans() {
  std::set<std::string> used{std::string(model::remote_paths::kManifestDir)};
  for (const RemoteSegment& segment : base_->manifest.segments) used.insert(segment.id);
  Listing orphans;
  for (fs::FileEntry& entry : STROM_CO_TRY(co_await store_.files().list(store_.loop(), base_->directory))) {
    if (!entry.is_directory || used.contains(entry.name)) continue;
    const std::string keep = fmt::format("{}/{}/{}", base_->directory, entry.name, kKeepMarker);
    if (!STROM_CO_TRY(co_await store_.files().read(store_.loop(), keep)))
      orphans.segments.push_back(std::move(entry.name));
  }
  for (fs::FileEntry& entry :
       STROM_CO_TRY(co_await store_.files().list(store_.loop(), manifest_dir_of(*base_)))) {
    if (!entry.is_directory && entry.name != file_name_of(base_->committed_path))
      orphans.manifests.push_back(std::move(entry.name));
  }
  co_return orphans;
}

// Starts a new series if a restore has forked this one. What the other branch has left must not disprove this
// one's manifests.
Task<Status> LogUploader::leave_forked_series(std::vector<std::string> manifests) {
  const int64_t own = base_->manifest.generation;
  for (const std::string& name : manifests) {
    const auto text =
        STROM_CO_TRY(co_await store_.files().read(store_.loop(), manifest_dir_of(*base_) + "/" + name));
    const auto other = RemoteLogManifest::parse_json(text ? as_text(*text) : "");
    if (other.ok() && other->generation > own + 1 &&
        other->generation >> RemoteLogManifest::kSeriesShift == own >> RemoteLogManifest::kSeriesShift) {
      RemoteLogManifest first = base_->manifest;
      first.generation = 0;
      STROM_CO_TRY(co_await commit(std::move(first), {}));
      break;
    }
  }
  co_return Status();
}

// Commits the same segments again. That fences earlier attempts, and shows that the store and the coordinator
// work before large files are uploaded.
Task<Status> LogUploader::clean_up(bool has_work) {
  if (!has_work && base_->committed_path.empty()) co_return Status();
  Listing orphans = STROM_CO_TRY(co_await list_orphans());
  if (base_->committed_path.empty() && !orphans.segments.empty()) {
    // No upload leaves these: the metadata may be lost or restored from an old backup (INV-8).
    co_return make_error(
        ErrorCode::kStorage,
        "{} has {} segments, but the metadata names no manifest; move that directory away to "
        "resume uploads",
        base_->directory, orphans.segments.size());
  }
  if (!has_work && orphans.segments.empty() && orphans.manifests.empty()) co_return Status();
  STROM_CO_TRY(co_await leave_forked_series(orphans.manifests));
  // A fenced attempt has the generation of the first commit, so only a second one disproves it.
  if (!orphans.segments.empty()) STROM_CO_TRY(co_await commit(base_->manifest, {}));
  const auto permit = STROM_CO_TRY(co_await commit(base_->manifest, {}));
  for (const std::string& id : orphans.segments)
    STROM_CO_TRY(co_await set_aside_if_unique(log_, base_->directory, id));
  if (!orphans.segments.empty()) {
    log_info("remote", "deleting orphaned remote segments bucket={} count={}", base_->manifest.bucket,
             orphans.segments.size());
  }
  co_return co_await release(permit, std::move(orphans));
}

// Every replica deletes its own segment once the copy exists, so the copy must not be corrupt. Returns the
// lowest schema ID of its batches.
Task<Result<std::optional<model::SchemaId>>> LogUploader::check_segment(log::SegmentInfo segment) {
  std::optional<model::SchemaId> min_schema;
  log::ScrubStep step{.next = {segment.base_offset, 0}};
  while (!step.done && step.next.offset < segment.end_offset) {
    if (round_.cancelled()) co_return cancelled_error();
    step = STROM_CO_TRY(co_await log_.local().scrub(step, kUploadCheckBytes));
    if (step.min_schema && (!min_schema || *step.min_schema < *min_schema)) min_schema = step.min_schema;
  }
  // Fails if the scrub has found corruption.
  STROM_CO_TRY(co_await log_.local().read({.from = segment.base_offset,
                                           .upper_bound = segment.end_offset,
                                           .max_bytes = 0,
                                           .at_least_one_batch = false}));
  if (!step.done) co_return min_schema;
  co_return make_error(ErrorCode::kLogStorage, "segment {} is not fsynced yet", segment.base_offset);
}

Task<Status> LogUploader::upload_files(const RemoteSegment& segment, bool with_writers) {
  const auto local = log::segment_paths(log_.local().path(), segment.start);
  std::vector<std::pair<std::string, LogFileKind>> files{{local->log, LogFileKind::kLog},
                                                         {local->offset_index, LogFileKind::kIndex},
                                                         {local->time_index, LogFileKind::kTimeIndex}};
  if (is_small_object(base_->directory, segment)) files.resize(1);
  // A crash right after a roll leaves no writer snapshot.
  const std::string writers = log::snapshot_path(log_.local().path(), segment.end);
  // Reading it shrinks one that is above the limits.
  if (with_writers) STROM_CO_TRY(co_await log_.local().writers_at(segment.end));
  auto has_writers = [&disk = runtime_.disk(), writers] { return disk.may_exist(writers); };
  if (with_writers && co_await async::run_on(runtime_.pool(), store_.loop(), std::move(has_writers)))
    files.emplace_back(writers, LogFileKind::kWriterSnapshot);
  // The audit takes records that are newer than the segment's other files for rewritten, and scans them.
  STROM_CO_TRY(co_await upload_file(segment, files.front().first, files.front().second));
  files.erase(files.begin());
  if (files.empty()) co_return Status();
  const auto upload_one = [&](size_t i) { return upload_file(segment, files[i].first, files[i].second); };
  // A directory gains nothing from concurrent copies, which would only occupy more I/O threads.
  const size_t at_once = fs::local_path(base_->directory).ok() ? 1 : files.size();
  co_return co_await fs::run_concurrently(store_.loop(), files.size(), at_once, upload_one);
}

Task<Status> LogUploader::upload_file(const RemoteSegment& segment, std::string path, LogFileKind kind) {
  if (round_.cancelled()) co_return cancelled_error();
  const fs::Content content = STROM_CO_TRY(
      co_await store_.files().upload(store_.loop(), {path, segment_file(base_->directory, segment, kind)}));
  metrics_.bytes.add(static_cast<int64_t>(content.size));
  log_.activity().uploaded_bytes += content.size;
  if (kind == LogFileKind::kLog && content.size != segment.bytes) {
    co_return make_error(ErrorCode::kLogStorage, "{} has {} bytes, expected {}", path, content.size,
                         segment.bytes);
  }
  co_return Status();
}

Task<Result<RemoteSegment>> LogUploader::upload(log::SegmentInfo segment, bool with_writers) {
  STROM_CHECK(!segment.active, "the active segment {} is uploaded", segment.base_offset);
  const auto min_schema = STROM_CO_TRY(co_await check_segment(segment));
  std::vector<log::TimeSpan> spans;
  if (log_.kind() != TieredLog::Kind::kTable)
    spans = STROM_CO_TRY(co_await log_.local().record_times(segment.base_offset, {}));
  const async::Instant begin = store_.loop().now();
  RemoteSegment copy{.id = new_id(),
                     .start = segment.base_offset,
                     .end = segment.end_offset,
                     .logical_start = segment.base_offset,
                     .logical_end = segment.end_offset,
                     .max_timestamp = segment.max_timestamp,
                     .bytes = segment.bytes,
                     .min_schema = min_schema};
  copy.transactions = co_await log_.transaction_index().summarize(segment);
  if (!spans.empty()) copy.max_record_time = log::max_record_time(spans);
  Status uploaded = co_await upload_files(copy, with_writers);
  if (uploaded.ok()) uploaded = co_await write_record_times(store_, base_->directory, copy, std::move(spans));
  if (!uploaded.ok()) {
    (void)co_await discard({.segments = {copy.id}});  // otherwise the next round's cleanup does it
    co_return uploaded.error();
  }
  const async::Duration elapsed = store_.loop().now() - begin;
  metrics_.time_ms.observe(std::chrono::duration<double, std::milli>(elapsed).count());
  ++log_.activity().uploaded_segments;
  log_.activity().upload_time += elapsed;
  co_return copy;
}

Task<Result<std::string>> LogUploader::read_writers(Offset end) {
  std::string writers = STROM_CO_TRY(co_await log_.local().writers_at(end));
  auto check = [&writers, end]() -> Status {
    STROM_TRY(log::parse_writer_snapshot(writers, end));
    return {};
  };
  const Status valid = co_await async::run_on(runtime_.pool(), store_.loop(), check);
  if (!valid.ok()) co_return in_context(valid.error(), "{}", log::snapshot_path(log_.local().path(), end));
  co_return writers;
}

// A rebuilt manifest has no writers, and earlier releases read only the file. Ordinary writers then start a
// new sequence, but source positions and the writers of a diskless bucket must survive both. So must
// aborted ranges, which outlive the next upload too.
Task<std::string> LogUploader::writers_to_inline(log::SegmentInfo segment) {
  if (round_.keeps_writers || log_.local().transactions().is_used() ||
      !is_small_object(base_->directory, {.bytes = segment.bytes}))
    co_return std::string();
  auto read = [&disk = runtime_.disk(), path = log::snapshot_path(log_.local().path(), segment.end_offset)] {
    return disk.read_file(path, kMaxInlineWritersBytes);
  };
  const auto content = co_await async::run_on(runtime_.pool(), store_.loop(), std::move(read));
  if (!content.ok()) co_return std::string();
  const auto writers = log::parse_writer_snapshot(as_text(*content), segment.end_offset);
  co_return writers.ok() && writers->sources().entries().empty() ? to_string(*content) : std::string();
}

Task<Result<fs::ReleasePermit>> LogUploader::commit(RemoteLogManifest manifest,
                                                    std::vector<std::string> added) {
  for (RemoteSegment& segment : manifest.segments) {
    if (auto found = log_.found_record_times().extract(segment.id)) segment.max_record_time = found.mapped();
  }
  log_.found_record_times().clear();
  if (manifest.generation == 0)
    manifest.generation = static_cast<int64_t>(runtime_.random() % kSeries)
                          << RemoteLogManifest::kSeriesShift;
  ++manifest.generation;
  const std::string name = manifest_file_name(new_id(), manifest);
  const std::string path = manifest_dir_of(*base_) + "/" + name;
  const std::string json = manifest.to_json();
  Status done = round_.cancelled() ? Status(cancelled_error()) : Status();
  if (json.size() > fs::kMaxWholeReadBytes) {
    done = make_error(ErrorCode::kStorage, "the manifest would have {} bytes, the limit is {}", json.size(),
                      fs::kMaxWholeReadBytes);
  }
  if (done.ok()) done = co_await store_.files().write(store_.loop(), path, Buffer(json.begin(), json.end()));
  if (!done.ok() &&
      fs::is_transient(done.error())) {  // The manifest may still arrive, and need its segments.
    log_.activity().may_have_orphans = true;
    co_return done.error();
  }
  if (done.ok()) {
    const CommitResult result = co_await round_.commit(
        {manifest.bucket, path, base_->committed_path, manifest.start(), manifest.end()});
    if (result.outcome != CommitResult::Outcome::kCommitted) log_.invalidate();
    if (result.outcome == CommitResult::Outcome::kUnknown) {  // the files may be in use
      co_return make_error(ErrorCode::kRequestTimeOut, "the outcome of committing {} is unknown: {}", path,
                           result.reason);
    }
    if (result.outcome == CommitResult::Outcome::kRejected)
      done = in_context({result.code, result.reason}, "the coordinator rejected the manifest");
  }
  if (!done.ok()) {
    (void)co_await discard({.segments = std::move(added), .manifests = {name}});  // or the next cleanup
    co_return done.error();
  }
  const auto permit = fs::ReleasePermit::from_coordinator();
  const std::string replaced = file_name_of(base_->committed_path);
  auto committed = std::make_shared<const RemoteLog>(RemoteLog{path, base_->directory, std::move(manifest)});
  log_.adopt(*base_, committed);
  base_ = std::move(committed);
  if (!replaced.empty() && !(co_await release(permit, {.manifests = {replaced}})).ok())
    log_.activity().may_have_orphans = true;
  co_return permit;
}

Task<Status> LogUploader::discard(Listing files) {
  // A merge replaces hundreds of segments, and the round waits for their deletion.
  constexpr size_t kDeletionsAtOnce = 8;
  // A restore may adopt any manifest that it finds, so none may outlast its segments.
  for (const std::string& name : files.manifests)
    STROM_CO_TRY(co_await store_.files().remove(store_.loop(), manifest_dir_of(*base_) + "/" + name));
  std::vector<Task<Status>> deletions;
  for (const RemoteSegment& segment : files.replaced) {
    if (log_.audit().damage().contains(segment.id)) {  // It may have a marker.
      files.segments.push_back(segment.id);
    } else {
      deletions.push_back(store_.files().remove_known(store_.loop(), base_->directory + "/" + segment.id,
                                                      segment_file_names(segment)));
    }
    if (deletions.size() < kDeletionsAtOnce && &segment != &files.replaced.back()) continue;
    for (Status& deleted : co_await async::when_all(store_.loop(), std::exchange(deletions, {})))
      STROM_CO_TRY(std::move(deleted));
  }
  for (const std::string& id : files.segments)
    STROM_CO_TRY(co_await store_.files().remove_all(store_.loop(), base_->directory + "/" + id));
  co_return Status();
}

}  // namespace strom::remote
