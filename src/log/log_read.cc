#include <algorithm>

#include "base/logging.h"
#include "log/log_internal.h"
#include "log/range_reader.h"

namespace strom::log {

using model::Offset;
using Mode = SegmentIo::Mode;

namespace {

constexpr size_t kKnownPositions = 16;
// Each header takes a system call, so more batches than this are cheaper to read.
constexpr size_t kMaxMeasuredBatches = 64;

// What a worker hands back to the shard.
template <class T>
struct ColdRead {
  Result<T> value;
  bool damaged = false;
};

ColdRead<SegmentRead> read_cold(FileCache& files, const SegmentView& view, ReadRequest request,
                                std::optional<BatchPosition> start) {
  request.check_crc |= !request.projection;  // the disk may have corrupted what was verified before
  SegmentIo io(files, Mode::kBlocking);
  auto value = read_segment(io, view, request, start);
  return {std::move(value), io.damaged()};
}

ColdRead<std::optional<Offset>> find_cold(FileCache& files, const SegmentView& view,
                                          model::Timestamp timestamp) {
  SegmentIo io(files, Mode::kBlocking);
  auto value = find_timestamp(io, view, timestamp);
  return {std::move(value), io.damaged()};
}

}  // namespace

std::optional<BatchPosition> Log::known_position(Offset offset) const {
  auto found = std::ranges::find(known_positions_, offset, &BatchPosition::offset);
  return found == known_positions_.end() ? std::nullopt : std::optional(*found);
}

void Log::remember_position(BatchPosition position) {
  if (known_position(position.offset)) return;
  known_positions_.push_back(position);
  if (known_positions_.size() > kKnownPositions) known_positions_.pop_front();
}

// Returns the start of the batch that contains `offset`, if that can be found without waiting for the disk.
std::optional<BatchPosition> Log::cached_position(size_t segment, Offset offset,
                                                  std::optional<BatchPosition> earlier) {
  if (offset == segments_[segment]->base()) return BatchPosition{offset, 0};
  if (const auto known = known_position(offset)) return known;
  SegmentIo io(directory_.files(), Mode::kCached);
  const auto found = locate(io, segments_[segment]->view(end_of(segment), true), offset, earlier);
  if (!found.ok()) return std::nullopt;
  if (found->offset == offset) remember_position(*found);
  return *found;
}

std::optional<BatchExtent> Log::measure(const ReadRequest& request) {
  if (exclusive_ || closing_ || request.from < start_offset() || request.from > end_) return std::nullopt;
  BatchExtent extent{.next_offset = request.from};
  const Offset bound = std::min(request.upper_bound, end_);
  if (request.from >= bound) return extent;
  const size_t index = index_of(request.from);
  if (segments_[index]->damage()) return std::nullopt;
  const std::optional<BatchPosition> start = cached_position(index, request.from, std::nullopt);
  if (!start) return std::nullopt;
  const SegmentView view = segments_[index]->view(end_of(index), false);
  SegmentIo io(directory_.files(), Mode::kCached);
  HeaderWalk walk(io, view, *start);
  BatchPosition end = *start;
  while (end.offset < std::min(bound, view.end)) {
    const Result<bool> found = walk.next();
    if (!found.ok() || !*found || extent.batches == kMaxMeasuredBatches) return std::nullopt;
    if (walk.end().offset > bound || extent.bytes + walk.header().size > request.max_bytes) break;
    end = walk.end();
    extent = {end.offset, extent.bytes + walk.header().size, extent.batches + 1};
  }
  if (extent.batches > 0) remember_position(end);
  return extent;
}

Segment* Log::segment_at(Offset base) {
  Segment* segment = segments_[index_of(base)].get();
  return segment->base() == base ? segment : nullptr;
}

async::FileRange Log::lend_range(const std::string& path, BatchPosition start, BatchPosition end) {
  FileCache& files = directory_.files();
  const auto size = static_cast<size_t>(end.position - start.position);
  std::shared_ptr<const async::File> file = files.find(path);
  if (file == nullptr || !file->is_resident(start.position, size)) return {};
  if (ranges_revoked_ == nullptr) ranges_revoked_ = std::make_shared<std::atomic<bool>>(false);
  auto source = files.lend({std::move(file), ranges_revoked_, &directory_.runtime().pool(), loop_.now()});
  if (source == nullptr) return {};
  ranges_end_ = std::max(ranges_end_, end.offset);
  return {std::move(source), start.position, size};
}

void Log::revoke_ranges_after(Offset offset) {
  if (ranges_revoked_ == nullptr || ranges_end_ <= offset) return;
  *std::exchange(ranges_revoked_, nullptr) = true;
  ranges_end_ = Offset(0);
}

Result<SegmentRead> Log::read_cached(SegmentIo& io, const Segment& segment, const SegmentView& view,
                                     const ReadRequest& request, std::optional<BatchPosition> start) {
  if (request.file_range && request.from < request.file_range->stable_end && !request.filter &&
      !request.projection && !request.check_crc) {
    if (!start) start = STROM_TRY(locate(io, view, request.from));
    std::vector<BatchPosition> batches;
    if (const auto end = find_range_end(io, directory_.files(), segment, view, request, *start, batches)) {
      STROM_CHECK(end->offset <= request.file_range->stable_end && end->position <= view.bytes,
                  "a file range of bucket {} reaches offset {}, past the stable end {} (INV-1)", spec_.bucket,
                  end->offset, request.file_range->stable_end);
      ReadResult result{.base_offset = start->offset,
                        .next_offset = end->offset,
                        .range = lend_range(view.paths->log, *start, *end),
                        .range_batches = std::move(batches)};
      if (result.range.size > 0) return SegmentRead{std::move(result), end->position};
    }
    if (io.missed()) return make_error(ErrorCode::kLogStorage, "the data is not in the page cache");
  }
  return read_segment(io, view, request, start);
}

async::Task<Result<ReadResult>> Log::read(ReadRequest request) {
  Operation operation(*this);
  FileCache& files = directory_.files();
  while (true) {
    if (exclusive_) co_await wait_for_truncation();
    if (closing_)
      co_return make_error(ErrorCode::kLogStorage, "the log of bucket {} is closed", spec_.bucket);
    if (request.from < start_offset() || request.from > end_) {
      co_return make_error(ErrorCode::kLogOffsetOutOfRange, "bucket {} has offsets {} to {}, not {}",
                           spec_.bucket, start_offset(), end_, request.from);
    }
    request.upper_bound = std::min(request.upper_bound, end_);
    if (request.from >= request.upper_bound) co_return ReadResult{Slice(), request.from, request.from};

    const size_t index = index_of(request.from);
    Segment& segment = *segments_[index];
    if (segment.damage()) co_return *segment.damage();
    std::optional<BatchPosition> start = known_position(request.from);
    if (request.from == segment.base()) start = BatchPosition{segment.base(), 0};
    // The file ends before its offsets do: a segment is missing, which the search then reports.
    if (start && start->position >= segment.bytes()) start.reset();
    SegmentView view = segment.view(end_of(index), !start.has_value());
    // What follows the bound would only be discarded. After an open transaction, that may be a lot.
    if (request.upper_bound < view.end && !request.filter && !request.projection) {
      if (const auto bound = cached_position(index, request.upper_bound, start);
          bound && bound->offset > request.from) {
        view.end = bound->offset;
        view.bytes = bound->position;
      }
    }
    const Offset base = view.base;
    const uint64_t generation = generation_;

    SegmentIo io(files, Mode::kCached);
    ColdRead<SegmentRead> found{read_cached(io, segment, view, request, start), io.damaged()};
    if (io.missed()) {
      segment.note_eviction();
      auto work = [&files, view = std::move(view), request, start] {
        return read_cold(files, view, request, start);
      };
      found = co_await async::run_on(directory_.runtime().pool(), loop_, std::move(work));
      // The files may have changed or gone meanwhile.
      if (generation != generation_ || request.from < start_offset()) continue;
    }
    if (!found.value.ok()) {
      if (found.damaged) note_damage(base, found.value.error());
      co_return found.value.error();
    }
    if (Segment* read = segment_at(base)) read->note_checked(found.value->checked);
    ReadResult result = std::move(found.value->result);
    counters_.read_bytes += result.records.size() + result.range.size;
    if (result.next_offset > request.from) remember_position({result.next_offset, found.value->end_position});
    co_return result;
  }
}

async::Task<Result<WriterSnapshot>> Log::writers_at_start() {
  Operation operation(*this);
  while (true) {
    const Offset start = start_offset();
    std::string json = STROM_CO_TRY(co_await writers_at(start));
    // Otherwise the snapshot was deleted with its segment.
    if (start == start_offset()) co_return WriterSnapshot{start, std::move(json)};
  }
}

async::Task<Result<std::string>> Log::writers_at(Offset offset) {
  Operation operation(*this);
  STROM_CO_TRY(co_await begin_maintenance());
  Maintenance maintenance(*this);
  const auto due = std::ranges::find(due_snapshots_, offset, &WriterSnapshot::offset);
  if (due != due_snapshots_.end()) co_return due->json;
  auto read = [&disk = directory_.files().disk(), path = snapshot_path(spec_.path, offset), offset,
               limits = spec_.config.writer_limits] {
    return read_writer_snapshot(disk, path, offset, limits);
  };
  co_return co_await async::run_on(directory_.runtime().pool(), loop_, std::move(read));
}

async::Task<Status> Log::store_writers(WriterSnapshot snapshot, uint64_t generation) {
  Operation operation(*this);
  STROM_CO_TRY(co_await begin_maintenance());
  Maintenance maintenance(*this);
  if (generation != generation_ || segment_at(snapshot.offset) == nullptr) co_return Status();
  std::erase_if(due_snapshots_, [&](const WriterSnapshot& due) { return due.offset == snapshot.offset; });
  auto write = [&disk = directory_.files().disk(), path = snapshot_path(spec_.path, snapshot.offset),
                json = std::move(snapshot.json)] { return disk.replace_file(path, as_bytes(json)); };
  co_return co_await async::run_on(directory_.runtime().pool(), loop_, std::move(write));
}

async::Task<Result<std::optional<Offset>>> Log::offset_for_timestamp(model::Timestamp timestamp) {
  Operation operation(*this);
  FileCache& files = directory_.files();
  while (true) {
    if (exclusive_) co_await wait_for_truncation();
    if (closing_)
      co_return make_error(ErrorCode::kLogStorage, "the log of bucket {} is closed", spec_.bucket);
    if (timestamp > max_timestamp_) co_return std::optional<Offset>();
    auto later =
        std::ranges::find_if(segments_, [&](const auto& s) { return s->max_timestamp() >= timestamp; });
    if (later == segments_.end()) co_return std::optional<Offset>();
    const Segment& segment = **later;
    if (segment.damage()) co_return *segment.damage();
    SegmentView view = segment.view(end_of(static_cast<size_t>(later - segments_.begin())), true);
    const Offset base = view.base;
    const uint64_t generation = generation_;
    auto work = [&files, view = std::move(view), timestamp] { return find_cold(files, view, timestamp); };
    auto found = co_await async::run_on(directory_.runtime().pool(), loop_, std::move(work));
    if (generation != generation_ || base < start_offset()) continue;
    if (!found.value.ok() && found.damaged) note_damage(base, found.value.error());
    co_return std::move(found.value);
  }
}

// From now on the segment is not served (INV-8). The rest of the log is.
void Log::note_damage(Offset segment_base, const Error& error) {
  log_error("log", "corrupt log segment bucket={} reason={}", spec_.bucket, error.message);
  if (Segment* segment = segment_at(segment_base)) segment->set_damage(error);
  if (!damage_) damage_ = error;
  if (spec_.on_damage) spec_.on_damage();
}

}  // namespace strom::log
