#include "remote/segment_files.h"

#include <algorithm>

#include "fs/uri.h"
#include "model/cluster_marker.h"
#include "model/topic.h"
#include "remote/segment_reader.h"

namespace strom::remote {

using async::Task;
using model::Offset;
using model::RemoteSegment;
using model::local_paths::LogFileKind;

namespace {

constexpr size_t kScanReadBytes = 4 << 20;
// The levels of log/{database}/{table}/{bucket}, to which a partition adds one.
constexpr size_t kBucketDirectoryDepth = 4;

Task<Status> check_local_records(log::Log& local, OffsetRange range) {
  while (range.from < range.to) {
    const log::ReadResult read = STROM_CO_TRY(co_await local.read(
        {.from = range.from, .upper_bound = range.to, .max_bytes = kScanReadBytes, .check_crc = true}));
    if (read.next_offset <= range.from)
      co_return make_error(ErrorCode::kLogStorage, "the local log was truncated to {}", range.from);
    range.from = read.next_offset;
  }
  co_return Status();
}

}  // namespace

bool is_small_object(const std::string& directory, const RemoteSegment& segment) {
  return segment.bytes <= kRemoteBlockBytes && !fs::local_path(directory).ok();
}

std::vector<std::string> segment_file_names(const RemoteSegment& segment) {
  using model::local_paths::log_file;
  std::vector<std::string> names{
      log_file(LogFileKind::kLog, segment.start), log_file(LogFileKind::kIndex, segment.start),
      log_file(LogFileKind::kTimeIndex, segment.start), log_file(LogFileKind::kWriterSnapshot, segment.end)};
  if (segment.min_schema == model::kKafkaSchema)
    names.push_back(log_file(LogFileKind::kRecordTimes, segment.start));
  return names;
}

Task<Result<FilesBySegment>> list_bucket_files(fs::FileSystem& files, async::EventLoop& loop,
                                               std::string directory) {
  std::vector<fs::FileEntry> entries = STROM_CO_TRY(co_await files.list_tree(loop, std::move(directory)));
  FilesBySegment listing;
  for (fs::FileEntry& entry : entries) {
    const size_t slash = entry.name.find('/');
    if (slash == std::string::npos) continue;
    std::vector<fs::FileEntry>& siblings = listing[entry.name.substr(0, slash)];
    entry.name.erase(0, slash + 1);
    siblings.push_back(std::move(entry));
  }
  co_return listing;
}

const fs::FileEntry* find_entry(const std::vector<fs::FileEntry>& entries, std::string_view name) {
  const auto found = std::ranges::find(entries, name, &fs::FileEntry::name);
  return found == entries.end() ? nullptr : &*found;
}

Task<Status> check_reachable(LogStore& store, std::string directory) {
  const bool is_mount = fs::local_path(directory).ok();
  std::string above = directory;
  for (size_t depth = 1; depth <= kBucketDirectoryDepth + 1; ++depth) {
    above = async::parent_path(above);
    // This fails for a level that is not a directory, or that the server may not read.
    if (is_mount) STROM_CO_TRY(co_await store.files().list(store.loop(), above));
    if (depth < kBucketDirectoryDepth || !directory.substr(above.size()).starts_with("/log/")) continue;
    const std::string marker = async::join_path(above, model::ClusterMarker::kFile);
    if (STROM_CO_TRY(co_await store.files().read(store.loop(), marker))) co_return Status();
  }
  co_return unmarked_root(directory);
}

Error unmarked_root(std::string_view directory) {
  return make_error(ErrorCode::kStorage,
                    "{} lacks files, and its root has no cluster marker; mount it, or if its contents are "
                    "lost, copy {} there from a data directory",
                    directory, model::ClusterMarker::kFile);
}

Task<Result<std::optional<SegmentDamage>>> scan_segment(LogStore& store, std::string directory,
                                                        RemoteSegment segment) {
  SegmentReader reader(store.loop(), store.files(), nullptr, directory, segment);
  std::optional<SegmentDamage> damage;
  for (Offset from = segment.logical_start; from < segment.logical_end;) {
    const auto checked = co_await reader.check(from, kScanReadBytes);
    if (checked.ok()) {
      from = checked->next;
      continue;
    }
    if (checked.code() != ErrorCode::kCorruptRecord) co_return checked.error();
    const Offset next = STROM_CO_TRY(co_await reader.skip_corrupt(from));
    if (!damage) damage = SegmentDamage{{{from, from}}, checked.error().message};
    if (damage->ranges.back().to != from) damage->ranges.push_back({from, from});
    damage->ranges.back().to = next;
    from = next;
  }
  co_return damage;
}

Task<Result<bool>> load_if_intact(LogStore& store, BlockCache& cache, std::string directory,
                                  RemoteSegment segment) {
  const std::string path = segment_file(directory, segment, LogFileKind::kLog);
  auto content = co_await store.files().read(store.loop(), path);
  if (!content.ok() && fs::is_transient(content.error())) co_return content.error();
  if (!content.ok() || !*content || (*content)->size() != segment.bytes) co_return false;
  cache.add(block_key(path, 0), Slice::own(std::move(**content)));
  SegmentReader reader(store.loop(), store.files(), &cache, directory, segment);
  const auto checked = co_await reader.check(segment.logical_start, kScanReadBytes);
  co_return checked.ok() && checked->next >= segment.logical_end;
}

Task<Result<bool>> restore_segment(LogStore& store, log::Log& local, std::string directory,
                                   RemoteSegment segment, bool with_records) {
  const auto is_same = [&segment](const log::SegmentInfo& one) {
    return !one.active && one.base_offset == segment.start && one.end_offset == segment.end &&
           one.bytes == segment.bytes && one.max_timestamp == segment.max_timestamp;
  };
  if (segment.compacted || std::ranges::none_of(local.segments(), is_same)) co_return false;
  STROM_CO_TRY(co_await local.flush());
  const auto paths = log::segment_paths(local.path(), segment.start);
  const auto upload = [&](const std::string& path, LogFileKind kind) {
    return store.files().upload(store.loop(), {path, segment_file(directory, segment, kind)});
  };
  if (with_records) {
    STROM_CO_TRY(co_await check_local_records(local, {segment.start, segment.end}));
    STROM_CO_TRY(co_await upload(paths->log, LogFileKind::kLog));
  }
  STROM_CO_TRY(co_await upload(paths->offset_index, LogFileKind::kIndex));
  STROM_CO_TRY(co_await upload(paths->time_index, LogFileKind::kTimeIndex));
  // A crash right after a roll leaves no writer snapshot.
  (void)co_await upload(log::snapshot_path(local.path(), segment.end), LogFileKind::kWriterSnapshot);
  co_return true;
}

}  // namespace strom::remote
