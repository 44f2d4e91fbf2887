// An audit's checks of single segments, and the scrub.
#include <algorithm>

#include "base/logging.h"
#include "fs/uri.h"
#include "remote/log_audit.h"
#include "remote/segment_files.h"
#include "remote/segment_reader.h"

namespace strom::remote {

using async::Task;
using model::Offset;
using model::RemoteSegment;
using model::local_paths::log_file;
using model::local_paths::LogFileKind;

namespace {

constexpr size_t kScrubStepBytes = 16 << 20;

// The records are uploaded first, so a file that is newer than all the others was written by something else.
bool looks_rewritten(const std::vector<fs::FileEntry>& entries, const fs::FileEntry& records) {
  return std::ranges::none_of(entries, [&records](const fs::FileEntry& entry) {
    // A search may add a record time index at any time.
    const auto file = model::local_paths::parse_log_file(entry.name);
    return &entry != &records && file && file->kind != model::local_paths::LogFileKind::kRecordTimes &&
           entry.modified_ms >= records.modified_ms;
  });
}

std::string corrupt_marker_of(const RemoteLog& remote, const RemoteSegment& segment) {
  return fmt::format("{}/{}/{}", remote.directory, segment.id, kCorruptMarker);
}

}  // namespace

Task<Status> LogAudit::examine(const RemoteLog& remote, RemoteSegment segment, Concern concern) {
  LogStore& store = *log_.store();
  const auto entries =
      STROM_CO_TRY(co_await store.files().list(store.loop(), remote.directory + "/" + segment.id));
  co_return co_await examine_listed(remote, segment, entries, concern);
}

// This sends no request, unless something is wrong.
Task<Status> LogAudit::examine_listed(const RemoteLog& remote, const RemoteSegment& segment,
                                      const std::vector<fs::FileEntry>& entries, Concern concern) {
  LogStore& store = *log_.store();
  const fs::FileEntry* records = find_entry(entries, log_file(LogFileKind::kLog, segment.start));
  std::optional<SegmentDamage> known;
  if (const auto found = damage_.find(segment.id); found != damage_.end()) known = found->second;
  if (records == nullptr) {
    if (known && !known->modified_ms) co_return Status();
    // The file may have been put back since the listing.
    const std::string path = segment_file(remote.directory, segment, LogFileKind::kLog);
    if (STROM_CO_TRY(co_await store.files().read(store.loop(), path))) co_return Status();
    STROM_CO_TRY(co_await confirm_damage(remote));
    record(segment, missing(remote, segment));
    co_return Status();
  }
  const bool is_marked = find_entry(entries, kCorruptMarker) != nullptr;
  const bool was_corrupt = known && known->modified_ms;
  // The caller has failed to verify a small object, unless it knew of damage.
  bool must_scan =
      is_marked || was_corrupt || (concern.scan_if_rewritten && is_small_object(remote.directory, segment));
  if (was_corrupt && known->modified_ms == records->modified_ms) {
    const Offset first = std::max(known->ranges.front().from, segment.logical_start);
    must_scan = !STROM_CO_TRY(co_await is_corrupt_at(remote, segment, first));
  }
  if (!must_scan && concern.failed_read)
    must_scan = STROM_CO_TRY(co_await is_corrupt_at(remote, segment, *concern.failed_read));
  if (was_corrupt && !must_scan) co_return Status();
  const bool has_other_size = records->size != segment.bytes;
  // A lone object has no other file to compare its time with, so it counts as rewritten if it was missing.
  const bool is_lone = entries.size() == 1 && is_small_object(remote.directory, segment);
  if (has_other_size || (is_lone ? known.has_value() : looks_rewritten(entries, *records))) {
    const auto seen = rewritten_.find(segment.id);
    const bool is_new = known || seen == rewritten_.end() || seen->second != records->modified_ms;
    must_scan = must_scan || concern.scan_if_rewritten || (is_new && has_other_size);
    if (is_new && !must_scan) {
      rewritten_[segment.id] = records->modified_ms;
      scrub_queue_.push_front({segment.logical_start, segment.logical_end});
    }
  }
  if (must_scan) co_return co_await scan(remote, segment, records->modified_ms, is_marked);
  record(segment, std::nullopt);
  co_return co_await check_hints(remote, segment, entries);
}

Task<Result<bool>> LogAudit::is_corrupt_at(const RemoteLog& remote, const RemoteSegment& segment,
                                           Offset offset) {
  if (offset < segment.logical_start || offset >= segment.logical_end) co_return false;
  SegmentReader reader(log_.store()->loop(), log_.store()->files(), nullptr, remote.directory, segment);
  const auto checked = co_await reader.check(offset, 1);
  if (checked.ok() || checked.code() == ErrorCode::kCorruptRecord) co_return !checked.ok();
  co_return checked.error();
}

// The marker only saves the next leader from waiting for the scrub, so a failure to change it is ignored.
Task<Status> LogAudit::scan(const RemoteLog& remote, const RemoteSegment& segment, int64_t modified_ms,
                            bool is_marked) {
  LogStore& store = *log_.store();
  auto damage = STROM_CO_TRY(co_await scan_segment(store, remote.directory, segment));
  const std::string marker = corrupt_marker_of(remote, segment);
  if (damage) {
    STROM_CO_TRY(co_await confirm_damage(remote));
    damage->modified_ms = modified_ms;
    if (!is_marked) (void)co_await store.files().write(store.loop(), marker, {});
  } else if (is_marked) {
    (void)co_await store.files().remove(store.loop(), marker);
  }
  rewritten_[segment.id] = modified_ms;
  record(segment, std::move(damage));
  co_return Status();
}

// Indexes and writer snapshots hold no rows, so their loss is only logged.
Task<Status> LogAudit::check_hints(const RemoteLog& remote, const RemoteSegment& segment,
                                   const std::vector<fs::FileEntry>& entries) {
  if (is_small_object(remote.directory, segment)) co_return Status();
  // Compaction and merges may end a segment where no writer snapshot was stored. A merged one is never last.
  const bool may_lack_writers = segment.compacted || (!fs::local_path(remote.directory).ok() &&
                                                      segment.logical_end < remote.manifest.end());
  std::string absent;
  for (const std::string& name :
       {log_file(LogFileKind::kWriterSnapshot, segment.end), log_file(LogFileKind::kTimeIndex, segment.start),
        log_file(LogFileKind::kIndex, segment.start)}) {
    if (may_lack_writers && name == log_file(LogFileKind::kWriterSnapshot, segment.end)) continue;
    if (find_entry(entries, name) == nullptr) absent = name;
  }
  if (absent.empty()) without_hints_.erase(segment.id);
  if (absent.empty() || !without_hints_.insert(segment.id).second) co_return Status();
  // New indexes would hide that the records were rewritten, which the scrub has yet to check.
  const bool with_records = rewritten_.contains(segment.id);
  const auto restored =
      co_await restore_segment(*log_.store(), log_.local(), remote.directory, segment, with_records);
  log_warn("remote", "remote segment lacks an index or writer snapshot bucket={} file={}/{}/{} restored={}",
           log_.local().bucket(), remote.directory, segment.id, absent, restored.ok() && *restored);
  co_return Status();
}

Task<Result<bool>> LogAudit::confirm_copy(const RemoteLog& remote, RemoteSegment segment,
                                          OffsetRange offsets) {
  STROM_CO_TRY(co_await examine(remote, segment, {.scan_if_rewritten = true}));
  const auto found = damage_.find(segment.id);
  if (found == damage_.end() || !found->second.overlaps(offsets)) co_return true;
  co_return co_await restore(remote, std::move(segment));
}

Task<Result<bool>> LogAudit::restore(const RemoteLog& remote, RemoteSegment segment) {
  LogStore& store = *log_.store();
  if (!STROM_CO_TRY(co_await restore_segment(store, log_.local(), remote.directory, segment, true)))
    co_return false;
  (void)co_await store.files().remove(store.loop(), corrupt_marker_of(remote, segment));
  log_info("remote", "uploaded a lost remote segment again bucket={} segment={}", log_.local().bucket(),
           segment.id);
  damage_.erase(segment.id);
  co_return true;
}

void LogAudit::start_scrub() {
  if (log_.last_remote() == nullptr || is_scrubbing()) return;
  for (const RemoteSegment& segment : served_segments(*log_.last_remote()))
    scrub_queue_.push_back({segment.logical_start, segment.logical_end});
}

Task<Result<uint64_t>> LogAudit::scrub_step() {
  const RemoteLogRef remote = STROM_CO_TRY(co_await log_.remote());
  if (!is_scrubbing()) co_return uint64_t{0};
  const OffsetRange range = scrub_queue_.front();
  scrub_queue_.pop_front();
  const RemoteSegment* segment = remote->manifest.find(range.to - 1);
  if (segment == nullptr || damage_.contains(segment->id)) co_return uint64_t{0};
  SegmentReader reader(log_.store()->loop(), log_.store()->files(), nullptr, remote->directory, *segment);
  uint64_t bytes = 0;
  Offset from = std::max(range.from, segment->logical_start);
  while (from < range.to && bytes < kScrubStepBytes) {
    const auto checked = co_await reader.check(from, kScrubStepBytes);
    if (!checked.ok()) {
      STROM_CO_TRY(co_await examine(*remote, *segment, {.failed_read = from}));
      request_check();  // The check repairs and reports it.
      co_return bytes;
    }
    bytes += checked->bytes;
    from = checked->next;
  }
  if (from < range.to) scrub_queue_.push_front({from, range.to});
  co_return bytes;
}

}  // namespace strom::remote
