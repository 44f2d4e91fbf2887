#include "log/log_loader.h"

#include <algorithm>

#include "base/logging.h"
#include "log/discard.h"
#include "log/log_reader.h"
#include "log/segment_loader.h"
#include "log/writer_snapshot.h"
#include "model/local_paths.h"

namespace strom::log {
namespace {

namespace paths = model::local_paths;
using async::join_path;
using model::Offset;

class Loader {
 public:
  Loader(FileCache& files, const LoadRequest& request)
      : files_(files), disk_(files.disk()), request_(request) {}

  Result<LoadedLog> run() {
    STROM_TRY(list());
    loaded_ = STROM_TRY(load_segments(disk_, request_, bases_));
    for (Offset base : loaded_.dropped) {
      const auto names = segment_paths(request_.path, base);
      doomed_.insert(doomed_.end(),
                     {names->log, names->offset_index, names->time_index, names->record_times});
      std::erase(bases_, base);
    }
    STROM_TRY(look_at_writers());
    STROM_TRY(keep_invalid_end());
    STROM_TRY(repair());
    if (loaded_.checked_bytes > 0) {
      log_info("log", "recovered bucket={} checked_bytes={} checked_segments={} segments={} end={}",
               request_.name, loaded_.checked_bytes, loaded_.checked_segments, loaded_.segments.size(),
               loaded_.end);
    }
    const bool synced = request_.trust != Trust::kWritten;
    LoadedLog log{.end = loaded_.end,
                  .durable = synced ? loaded_.end : request_.recovery_point,
                  .writers = std::move(writers_)};
    for (LoadedSegment& piece : loaded_.segments) log.segments.push_back(std::move(piece.segment));
    return log;
  }

 private:
  std::string path_of(std::string_view name) const { return join_path(request_.path, name); }

  Status list() {
    std::vector<paths::LogFile> indexes;
    for (const async::DirectoryEntry& entry : STROM_TRY(disk_.list(request_.path))) {
      std::string_view name = entry.name;
      const bool temporary = name.ends_with(".tmp");
      if (temporary) name.remove_suffix(4);
      auto file = paths::parse_log_file(name);
      if (!file || entry.is_directory) continue;
      if (temporary || file->deleted) {
        doomed_.push_back(path_of(entry.name));
      } else if (file->kind == paths::LogFileKind::kLog) {
        bases_.push_back(file->offset);
      } else if (file->kind == paths::LogFileKind::kWriterSnapshot) {
        snapshots_.push_back(file->offset);
      } else {
        indexes.push_back(*file);
      }
    }
    std::ranges::sort(bases_);
    std::ranges::sort(snapshots_);
    for (const paths::LogFile& index : indexes) {
      if (std::ranges::binary_search(bases_, index.offset)) continue;
      doomed_.push_back(path_of(paths::log_file(index.kind, index.offset)));
    }
    return {};
  }

  // The newest snapshot that can be used, and what was appended after it.
  Status look_at_writers() {
    const Offset start = loaded_.segments.empty() ? Offset(0) : loaded_.segments.front().segment->base();
    Offset from = start;
    bool found = false;
    Status unreadable;
    for (size_t i = snapshots_.size(); i-- > 0;) {
      const Offset offset = snapshots_[i];
      const std::string path = path_of(paths::log_file(paths::LogFileKind::kWriterSnapshot, offset));
      if (offset <= loaded_.end && !found) {
        auto content = disk_.read_file(path, SIZE_MAX);
        auto parsed = content.ok() ? parse_writer_snapshot(as_text(*content), offset) : content.error();
        if (parsed.ok()) {
          writers_ = *std::move(parsed);
          if (offset < start) restart_writers_at(start);
          if (offset >= start && knows_all_writers()) unreadable = {};
          from = std::max(start, offset);
          found = true;
          continue;
        }
        // A snapshot at offset 0 holds nothing.
        if (content.cause() != Cause::kNone && offset > Offset(0)) {
          unreadable = content.error();
          unread_snapshots_.push_back(offset);
        } else {
          doomed_.push_back(path);
        }
        log_warn("log", "ignoring writer snapshot path={} reason={}", path, parsed.error().message);
      } else if (offset > loaded_.end || offset < start || !std::ranges::binary_search(bases_, offset)) {
        doomed_.push_back(path);
      }
    }
    // The file may be intact, and no replay recovers what it says about the offsets before the start.
    if (start > Offset(0)) STROM_TRY(unreadable);
    if (!found) restart_writers_at(start);
    if (writers_.limit(request_.config.writer_limits) > 0)
      missing_snapshots_.push_back(make_writer_snapshot(writers_, from));
    if (std::ranges::binary_search(bases_, from)) writers_.transactions().start_segment(from);
    STROM_TRY(replay_from(from));
    writers_.expire_transactional(request_.now);
    writers_.expire(request_.now - request_.config.writer_expiration.count());
    return {};
  }

  // Whether the state covers the whole log. If not, a later snapshot may have been rebuilt with more.
  bool knows_all_writers() {
    return writers_.transactions().is_known() && writers_.sources().known_from() == Offset(0);
  }

  void restart_writers_at(Offset start) {
    writers_.sources().restart_at(start);
    writers_.transactions().restart_at(start);
  }

  Status replay_from(Offset from) {
    SegmentIo io(files_, SegmentIo::Mode::kBlocking);
    for (size_t i = 0; i < loaded_.segments.size(); ++i) {
      const Offset end =
          i + 1 < loaded_.segments.size() ? loaded_.segments[i + 1].segment->base() : loaded_.end;
      if (end <= from) continue;
      SegmentView view = loaded_.segments[i].segment->view(end, true);
      view.bytes = loaded_.segments[i].segment->assigned_bytes();
      const bool is_needed = !writers_.sources().empty() || writers_.transactions().is_used() ||
                             std::ranges::count(unread_snapshots_, view.base) > 0;
      if (view.base > from && is_needed) {
        missing_snapshots_.push_back(make_writer_snapshot(writers_, view.base));
        writers_.transactions().start_segment(view.base);
      }
      BatchPosition start{view.base, 0};
      if (from > view.base) start = STROM_TRY(locate(io, view, from));
      HeaderWalk walk(io, view, start);
      while (STROM_TRY(walk.next())) {
        if (walk.header().base_offset >= from) writers_.replay(walk.header());
      }
    }
    return {};
  }

  // Whether the file has only zeros from `at` on, or nothing.
  Result<bool> is_blank(const std::string& path, uint64_t at) const {
    const auto file = STROM_TRY(disk_.open(path, async::OpenMode::kRead));
    for (Buffer bytes(size_t{64} << 10);; at += bytes.size()) {
      bytes.resize(STROM_TRY(file->read(at, bytes)));
      if (bytes.empty() || std::ranges::max(bytes) != 0) return bytes.empty();
    }
  }

  // A write that a crash has interrupted leaves the beginning of one batch. It was not acknowledged.
  Result<bool> ends_in_partial_write(const LoadedSegment& last) const {
    const auto file = STROM_TRY(disk_.open(last.segment->paths()->log, async::OpenMode::kRead));
    const uint64_t at = last.segment->assigned_bytes();
    Buffer bytes(format::kMaxLogBatchHeaderSize);
    bytes.resize(STROM_TRY(file->read(at, bytes)));
    const auto header = format::LogBatchHeader::parse(bytes);
    return header.ok() ? header->size > last.file_bytes - at : bytes.size() < format::kMaxLogBatchHeaderSize;
  }

  Status keep_invalid_end() {
    if (loaded_.segments.empty()) return {};
    const LoadedSegment& last = loaded_.segments.back();
    const uint64_t valid = last.segment->assigned_bytes();
    const bool has_tail = valid < last.file_bytes && !STROM_TRY(is_blank(last.segment->paths()->log, valid));
    std::vector<std::string> later;
    for (const Offset base : loaded_.dropped) {
      const std::string path = segment_paths(request_.path, base)->log;
      if (!STROM_TRY(is_blank(path, 0))) later.push_back(path);
    }
    if (!has_tail && later.empty()) return {};
    const bool is_partial = later.empty() && STROM_TRY(ends_in_partial_write(last));
    const Evidence evidence{
        .reason = fmt::format("after a crash, the log is invalid from offset {} on", loaded_.end),
        .proof = is_partial ? Proof::kUnacknowledged : Proof::kNone,
        .from = loaded_.end,
        .high_watermark = request_.high_watermark};
    if (STROM_TRY(decide_discard(evidence)) == Disposal::kDelete) return {};
    const SetAside aside{disk_, request_.data_directory, request_.now};
    const std::string target = STROM_TRY(aside.reserve(request_.path, evidence.reason));
    if (has_tail)
      STROM_TRY(copy_segment_tail(disk_, last.segment->paths()->log, valid,
                                  segment_paths(target, loaded_.end)->log));
    for (const std::string& path : later) STROM_TRY(move_segment(disk_, path, target));
    return {};
  }

  Status repair() {
    for (const std::string& path : doomed_) {
      files_.forget(path);
      STROM_TRY(disk_.remove(path));
    }
    // The last process may have died between making a file and syncing the directory. As long as the machine
    // goes on, that can wait for the next flush: after a kill much may be on its way to the disk.
    if (!doomed_.empty() || request_.trust == Trust::kSynced) STROM_TRY(disk_.sync_directory(request_.path));
    if (loaded_.segments.empty()) {
      loaded_.segments.push_back({std::make_unique<Segment>(request_.path, Offset(0))});
      return create_segment(files_, *loaded_.segments.back().segment->paths());
    }
    for (LoadedSegment& piece : loaded_.segments) STROM_TRY(repair(piece));
    for (const WriterSnapshot& snapshot : missing_snapshots_)
      STROM_TRY(disk_.replace_file(snapshot_path(request_.path, snapshot.offset), as_bytes(snapshot.json)));
    return {};
  }

  Status repair(LoadedSegment& piece) {
    Segment& segment = *piece.segment;
    segment.written(segment.assigned_bytes() - segment.bytes());
    const bool torn = segment.bytes() < piece.file_bytes;
    if (piece.scanned || torn) {
      auto file = STROM_TRY(files_.open(segment.paths()->log));
      if (torn) STROM_TRY(file->truncate(segment.bytes()));
      if (request_.write_again) STROM_TRY(write_again(*file, piece.scanned_from, segment.bytes()));
      if (piece.scanned) STROM_TRY(file->sync());
    }
    const bool grown = segment.offset_index().not_taken() + segment.time_index().not_taken() > 0;
    if (!piece.write_index && !grown) return {};
    STROM_TRY(write_index(segment.paths()->offset_index, segment.offset_index()));
    STROM_TRY(write_index(segment.paths()->time_index, segment.time_index()));
    return {};
  }

  // After a failed sync the system takes what it could not write for written.
  static Status write_again(async::File& file, uint64_t from, uint64_t end) {
    constexpr uint64_t kPiece = 1 << 20;
    for (Buffer bytes; from < end; from += bytes.size()) {
      bytes.resize(std::min(kPiece, end - from));
      bytes.resize(STROM_TRY(file.read(from, bytes)));
      if (bytes.empty()) break;
      STROM_TRY(file.write(from, bytes));
    }
    return {};
  }

  template <class Entry>
  Status write_index(const std::string& path, SparseIndex<Entry>& index) {
    files_.forget(path);
    auto file = STROM_TRY(disk_.open(path, async::OpenMode::kCreate));
    STROM_TRY(file->truncate(index.in_file() * Entry::kSize));
    IndexWrite write = index.take();
    STROM_TRY(file->write(write.position, write.bytes));
    if (request_.trust != Trust::kWritten) STROM_TRY(file->sync());
    index.written(write.bytes.size());
    return {};
  }

  FileCache& files_;
  async::Disk& disk_;
  const LoadRequest& request_;
  std::vector<Offset> bases_;
  std::vector<Offset> snapshots_;
  std::vector<Offset> unread_snapshots_;  // These may be intact. The replay overwrites those of segments.
  std::vector<std::string> doomed_;
  LoadedSegments loaded_;
  WriterState writers_;
  // A crash after a roll leaves a segment without one, and retention would then lose source positions
  // and open transactions.
  // A snapshot above the limits is replaced too.
  std::vector<WriterSnapshot> missing_snapshots_;
};

}  // namespace

Result<LoadedLog> load_log(FileCache& files, const LoadRequest& request) {
  return Loader(files, request).run();
}

Status create_files(FileCache& files, const SegmentPaths& paths) {
  for (const std::string& path : {paths.log, paths.offset_index, paths.time_index})
    STROM_TRY(files.create(path));
  return {};
}

Status create_segment(FileCache& files, const SegmentPaths& paths) {
  STROM_TRY(create_files(files, paths));
  return files.disk().sync_directory(async::parent_path(paths.log));
}

}  // namespace strom::log
