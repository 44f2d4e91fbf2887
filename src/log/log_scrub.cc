// Reading what nobody reads, to find damage before somebody needs the data.
#include "log/log_internal.h"

namespace strom::log {

namespace {

// What a worker hands back to the shard.
struct Checked {
  Result<SegmentRead> read;
  bool damaged = false;
  std::optional<model::SchemaId> min_schema = std::nullopt;
};

std::optional<model::SchemaId> lowest_schema(ByteView batches) {
  std::optional<model::SchemaId> lowest;
  format::LogBatchIterator each(batches, format::PartialTail::kAllowed);
  for (auto more = each.next(); more.ok() && *more; more = each.next())
    lowest = std::min(lowest.value_or(each.batch().schema()), each.batch().schema());
  return lowest;
}

Checked check(FileCache& files, const SegmentView& view, const ReadRequest& request, BatchPosition start) {
  SegmentIo io(files, SegmentIo::Mode::kBlocking);
  auto read = read_segment(io, view, request, start);
  if (!read.ok()) return {std::move(read), io.damaged()};
  const auto min_schema = lowest_schema(read->result.records.view());
  // The last batch must end where the segment and its file do.
  const bool stuck = read->result.records.empty();
  const bool at_end = read->result.next_offset == view.end;
  if (stuck || at_end != (read->end_position == view.bytes)) {
    read = io.damage(make_error(
        ErrorCode::kLogStorage,
        "{} is corrupt at byte {}: its {} bytes should end at offset {}, but a batch there ends at {}",
        view.paths->log, read->end_position, view.bytes, view.end, read->result.next_offset));
  }
  return {std::move(read), io.damaged(), min_schema};
}

}  // namespace

async::Task<Result<ScrubStep>> Log::scrub(ScrubStep last, size_t max_bytes) {
  Operation operation(*this);
  if (closing_) co_return make_error(ErrorCode::kLogStorage, "the log of bucket {} is closed", spec_.bucket);
  BatchPosition at = last.next;
  size_t index = index_of(std::max(at.offset, start_offset()));
  // A position counts as long as the files are those that it was found in.
  if (last.generation != generation_ || at.offset < start_offset()) at = {segments_[index]->base(), 0};
  while (segments_[index]->sealed() && segments_[index]->damage()) at = {segments_[++index]->base(), 0};
  if (index + 1 >= segments_.size() || !segments_[index]->sealed()) co_return ScrubStep{.done = true};

  const uint64_t generation = generation_;
  const SegmentView view = segments_[index]->view(end_of(index), false);
  const ReadRequest request{
      .from = at.offset, .upper_bound = view.end, .max_bytes = max_bytes, .check_crc = true};
  FileCache& files = directory_.files();
  auto work = [&files, view, request, at] { return check(files, view, request, at); };
  Checked checked = co_await async::run_on(directory_.runtime().pool(), loop_, std::move(work));
  if (generation != generation_ || view.base < start_offset()) co_return ScrubStep{.next = at};
  if (!checked.read.ok()) {
    if (!checked.damaged) co_return std::move(checked.read).error();
    note_damage(view.base, checked.read.error());
    co_return ScrubStep{.next = {view.end, 0}, .generation = generation};
  }
  const ReadResult& result = checked.read->result;
  ScrubStep step{.next = {result.next_offset, checked.read->end_position},
                 .generation = generation,
                 .bytes = result.records.size(),
                 .min_schema = checked.min_schema};
  if (step.next.offset == view.end) step.next.position = 0;  // the next segment's first batch
  co_return step;
}

}  // namespace strom::log
