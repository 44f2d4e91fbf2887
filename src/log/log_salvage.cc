#include "log/log_salvage.h"

#include "base/logging.h"
#include "log/segment_scan.h"
#include "model/local_paths.h"

namespace strom::log {
namespace {

struct ScannedSegment {
  model::Offset base;
  std::string name;
  ScanEnd scan;
};
using SegmentRun = std::span<const ScannedSegment>;

// Oldest first, and not scanned yet.
Result<std::vector<ScannedSegment>> list_segments(async::Disk& disk, const std::string& path) {
  std::vector<ScannedSegment> segments;  // file names sort by offset
  for (const async::DirectoryEntry& entry : STROM_TRY(disk.list(path))) {
    const auto name = model::local_paths::parse_log_file(entry.name);
    if (!name || name->deleted || name->kind != model::local_paths::LogFileKind::kLog) continue;
    segments.push_back({name->offset, entry.name, {}});
  }
  return segments;
}

Result<ScanEnd> scan_listed(async::Disk& disk, const std::string& path, const ScannedSegment& segment,
                            bool check_crc) {
  const auto file = STROM_TRY(disk.open(async::join_path(path, segment.name), async::OpenMode::kRead));
  return scan_batches(*file, {segment.base, 0}, check_crc, [](const ScannedBatch&) {});
}

// Of equally large runs the newest, since offsets are then not reused.
SegmentRun largest_run(SegmentRun segments, model::Offset max_start) {
  SegmentRun best;
  uint64_t best_bytes = 0;
  uint64_t bytes = 0;
  for (size_t first = 0, i = 0; i < segments.size(); ++i) {
    const ScanEnd& scan = segments[i].scan;
    bytes += scan.end.position;
    if (i + 1 < segments.size() && !scan.reason && scan.end.offset == segments[i + 1].base) continue;
    if (first == 0 || (bytes >= best_bytes && segments[first].base <= max_start)) {
      best = segments.subspan(first, i + 1 - first);
      best_bytes = bytes;
    }
    first = i + 1;
    bytes = 0;
  }
  return best;
}

}  // namespace

Status salvage_log(FileCache& files, const SalvageRequest& request) {
  async::Disk& disk = files.disk();
  auto segments = STROM_TRY(list_segments(disk, request.path));
  for (ScannedSegment& segment : segments)
    segment.scan = STROM_TRY(scan_listed(disk, request.path, segment, true));
  const SegmentRun kept = largest_run(segments, request.max_start);
  if (kept.empty() || (kept.size() == segments.size() && !kept.back().scan.reason)) return {};
  const std::string aside = STROM_TRY(request.aside.reserve(
      request.path, "the operator has accepted the loss of a corrupt or incomplete log"));
  for (const ScannedSegment& segment : segments) {
    const std::string from = async::join_path(request.path, segment.name);
    if (segment.base < kept.front().base || segment.base > kept.back().base) {
      files.forget(from);
      STROM_TRY(move_segment(disk, from, aside));
    } else if (segment.scan.reason) {
      STROM_TRY(copy_segment_tail(disk, from, 0, async::join_path(aside, segment.name)));
      STROM_TRY(STROM_TRY(files.open(from))->truncate(segment.scan.end.position));
    }
  }
  log_warn("log", "salvaged log path={} start={} end={} rest={}", request.path, kept.front().base,
           kept.back().scan.end.offset, aside);
  return disk.sync_directory(request.path);
}

Result<model::Offset> salvaged_length(async::Disk& disk, const SalvageRequest& request,
                                      model::Offset recorded_start) {
  auto segments = STROM_TRY(list_segments(disk, request.path));
  for (ScannedSegment& segment : segments)
    segment.scan = STROM_TRY(scan_listed(disk, request.path, segment, true));
  const SegmentRun kept = largest_run(segments, request.max_start);
  if (kept.empty()) return model::Offset(0);
  model::Offset needed = std::min(recorded_start, segments.front().base);
  // Remote storage has the rows before a limit.
  if (request.max_start != model::Offset(INT64_MAX)) needed = std::max(needed, request.max_start);
  return kept.back().scan.end.offset - std::max<int64_t>(kept.front().base - needed, 0);
}

Result<model::Offset> last_segment_end(async::Disk& disk, const std::string& path) {
  const auto segments = STROM_TRY(list_segments(disk, path));
  if (segments.empty()) return model::Offset(0);
  return STROM_TRY(scan_listed(disk, path, segments.back(), false)).end.offset;
}

}  // namespace strom::log
