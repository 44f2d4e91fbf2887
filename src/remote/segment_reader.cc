#include "remote/segment_reader.h"

#include <algorithm>
#include <utility>

namespace strom::remote {

using async::Task;
using format::LogBatchHeader;
using log::BatchPosition;
using model::Offset;
using model::local_paths::LogFileKind;

namespace {

constexpr uint64_t kMaxRemoteIndexBytes = 16 << 20;
constexpr size_t kMaxRemoteReadBytes = 4 << 20;

// The last entry with a key of at most `key`. Preallocated index files end in zeros, which sort last.
template <class Entry>
std::optional<Entry> floor_entry(ByteView index, int64_t key) {
  std::optional<Entry> found;
  size_t low = 0;
  size_t high = index.size() / Entry::kSize;
  while (low < high) {
    const size_t middle = low + (high - low) / 2;
    const Entry entry = Entry::decode(index.data() + middle * Entry::kSize);
    if (entry != Entry() && entry.key() <= key) {
      found = entry;
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return found;
}

// Returns the position of the first batch of `bytes`, which begin at `start`, that is not before `offset`.
BatchPosition batch_from(BatchPosition start, ByteView bytes, Offset offset) {
  BatchPosition at = start;
  while (at.offset < offset) {
    const auto header = LogBatchHeader::parse(bytes.subspan(at.position - start.position));
    if (!header.ok()) break;
    at = {header->next_offset(), at.position + header->size};
  }
  return at;
}

}  // namespace

std::string segment_file(const std::string& directory, const model::RemoteSegment& segment,
                         LogFileKind kind) {
  const Offset offset = kind == LogFileKind::kWriterSnapshot ? segment.end : segment.start;
  return fmt::format("{}/{}/{}", directory, segment.id, model::local_paths::log_file(kind, offset));
}

std::string SegmentReader::log_file() const { return segment_file(directory_, segment_, LogFileKind::kLog); }

// Also evicts the segment, so that a repaired file is read again.
Error SegmentReader::corrupt(uint64_t position, std::string_view reason) {
  const std::string file = log_file();
  for (uint64_t number = 0; cache_ != nullptr && number * kRemoteBlockBytes < segment_.bytes; ++number) {
    cache_->erase(block_key(file, number));
    if (ahead_ != nullptr) ahead_->store.prefetcher().forget(block_key(file, number));
  }
  if (truncated_at_) {
    return make_error(ErrorCode::kCorruptRecord,
                      "remote segment {} is corrupt at byte {}: the file is shorter than its {} bytes", file,
                      position, segment_.bytes);
  }
  return make_error(ErrorCode::kCorruptRecord, "remote segment {} is corrupt at byte {}: {}", file, position,
                    reason);
}

Task<Result<Slice>> SegmentReader::fetch_block(uint64_t number, uint64_t size) {
  const std::string file = log_file();
  if (ahead_ != nullptr) {
    auto prefetched = STROM_CO_TRY(co_await ahead_->store.prefetcher().await(block_key(file, number)));
    if (prefetched) co_return *std::move(prefetched);
  }
  Buffer bytes = STROM_CO_TRY(co_await files_.read_range(loop_, file, number * kRemoteBlockBytes, size));
  co_return Slice::own(std::move(bytes));
}

Task<Status> SegmentReader::load_block(uint64_t number) {
  const std::string key = block_key(log_file(), number);
  std::optional<Slice> block = cache_ != nullptr ? cache_->find(key) : std::nullopt;
  if (!block) {
    const uint64_t position = number * kRemoteBlockBytes;
    const uint64_t size = std::min(kRemoteBlockBytes, segment_.bytes - position);
    auto read = co_await fetch_block(number, size);
    if (!read.ok())
      co_return make_error(ErrorCode::kStorage, "failed to read a remote segment: {}", read.error().message);
    // The batches before the end of a truncated file are still served.
    if (read->size() != size) truncated_at_ = position + read->size();
    block = *std::move(read);
    if (cache_ != nullptr && block->size() == size) cache_->add(key, *block);
  }
  block_ = std::move(*block);
  block_number_ = number;
  co_return Status();
}

// Fewer bytes only at the end of the segment or of its file; `position` is before the former.
Task<Result<Slice>> SegmentReader::bytes_at(uint64_t position, size_t size) {
  size = std::min<uint64_t>(size, segment_.bytes - position);
  Buffer joined;
  while (joined.size() < size) {
    const uint64_t at = position + joined.size();
    if (block_number_ != at / kRemoteBlockBytes) STROM_CO_TRY(co_await load_block(at / kRemoteBlockBytes));
    const size_t skip = at % kRemoteBlockBytes;
    if (skip >= block_.size()) break;
    const Slice part = block_.sub(skip, std::min(block_.size() - skip, size - joined.size()));
    if (part.size() == size) co_return part;
    joined.reserve(size);
    append(joined, part.view());
  }
  co_return Slice::own(std::move(joined));
}

// Empty if the file cannot be read.
Task<Slice> SegmentReader::index(LogFileKind kind) {
  const std::string file = segment_file(directory_, segment_, kind);
  if (auto cached = cache_ != nullptr ? cache_->find(file) : std::nullopt) co_return *cached;
  auto read = co_await files_.read_range(loop_, file, 0, kMaxRemoteIndexBytes);
  if (!read.ok()) co_return Slice();
  read->shrink_to_fit();
  const Slice bytes = Slice::own(std::move(*read));
  if (cache_ != nullptr) cache_->add(file, bytes);
  co_return bytes;
}

// A batch at or before the one that contains `offset`.
Task<Result<BatchPosition>> SegmentReader::indexed_position(Offset offset) {
  const BatchPosition first{segment_.start, 0};
  if (offset == segment_.start) co_return first;
  if (!offset_index_) offset_index_ = co_await index(LogFileKind::kIndex);
  const auto entry = floor_entry<log::OffsetEntry>(offset_index_->view(), offset - segment_.start);
  if (!entry || entry->position <= 0 || static_cast<uint64_t>(entry->position) >= segment_.bytes)
    co_return first;
  const auto position = static_cast<uint64_t>(entry->position);
  const Slice bytes = STROM_CO_TRY(co_await bytes_at(position, format::kMaxLogBatchHeaderSize));
  const auto header = LogBatchHeader::parse(bytes.view());
  if (!header.ok() || header->base_offset <= segment_.start || header->base_offset > offset) co_return first;
  co_return BatchPosition{header->base_offset, position};
}

Task<Result<LogBatchHeader>> SegmentReader::header_at(BatchPosition at) {
  if (at.position >= segment_.bytes)
    co_return corrupt(at.position, fmt::format("it ends at offset {}, expected {}", at.offset, segment_.end));
  const Slice bytes = STROM_CO_TRY(co_await bytes_at(at.position, format::kMaxLogBatchHeaderSize));
  auto header = LogBatchHeader::parse(bytes.view());
  if (!header.ok()) co_return corrupt(at.position, header.error().message);
  if (header->base_offset != at.offset || header->size > segment_.bytes - at.position) {
    co_return corrupt(
        at.position, fmt::format("found a batch of {} bytes at offset {}, expected at most {} at offset {}",
                                 header->size, header->base_offset, segment_.bytes - at.position, at.offset));
  }
  co_return header;
}

Task<Result<BatchPosition>> SegmentReader::locate(Offset offset) {
  // Within one block an index saves no request. It is needed only to get past a corrupt batch.
  if (segment_.bytes <= kRemoteBlockBytes && !offset_index_) {
    auto found = co_await walk_to({segment_.start, 0}, offset);
    if (found.code() != ErrorCode::kCorruptRecord) co_return found;
  }
  const BatchPosition indexed = STROM_CO_TRY(co_await indexed_position(offset));
  co_return co_await walk_to(indexed, offset);
}

Task<Result<BatchPosition>> SegmentReader::walk_to(BatchPosition at, Offset offset) {
  while (at.offset < offset) {
    const LogBatchHeader header = STROM_CO_TRY(co_await header_at(at));
    if (header.next_offset() > offset) break;
    at = {header.next_offset(), at.position + header.size};
  }
  co_return at;
}

// Batches before a corrupt one are still served.
Result<BatchPosition> SegmentReader::check_batches(BatchPosition start, ByteView bytes) {
  BatchPosition end = start;
  while (end.offset < segment_.logical_end) {
    const auto batch = format::LogBatchView::parse(bytes.subspan(end.position - start.position));
    const Status valid = batch.ok() ? batch->check_crc() : Status(batch.error());
    if (!valid.ok() && end.position == start.position) return corrupt(start.position, valid.error().message);
    if (!valid.ok() || batch->base_offset() != end.offset) break;
    end = {batch->next_offset(), end.position + batch->size()};
  }
  return end;
}

Task<Result<BatchPosition>> SegmentReader::resume(const Prefetcher::Cursor* cursor, Offset offset) {
  if (cursor == nullptr || !cursor->last() || cursor->last()->segment != segment_.id) return locate(offset);
  const ReadExtent& last = *cursor->last();
  return walk_to(offset < last.next.offset ? last.first : last.next, offset);
}

Task<Result<log::ReadResult>> SegmentReader::read(log::ReadRequest request) {
  Prefetcher* prefetcher = ahead_ != nullptr ? &ahead_->store.prefetcher() : nullptr;
  const auto cursor = prefetcher != nullptr ? prefetcher->cursor_for(directory_, request.from) : nullptr;
  const uint64_t streak = cursor != nullptr ? cursor->streak_at(request.from) : 0;
  const BatchPosition start = STROM_CO_TRY(co_await resume(cursor.get(), request.from));
  // A filter or projection shrinks the result, so those read at least a block.
  const size_t least = request.filter || request.projection ? kRemoteBlockBytes : 0;
  size_t size = std::max(least, std::min(request.max_bytes, kMaxRemoteReadBytes));
  if (cursor != nullptr && start.position < segment_.bytes) {
    if (streak == 0) size = std::min<uint64_t>(size, kRemoteBlockBytes - start.position % kRemoteBlockBytes);
    prefetcher->request(*cursor, ahead_->blocks_for(segment_, {start.position, size, streak}));
  }
  const LogBatchHeader first = STROM_CO_TRY(co_await header_at(start));
  const Slice window = STROM_CO_TRY(co_await bytes_at(start.position, std::max(first.size, size)));
  const BatchPosition end = STROM_CO_TRY(check_batches(start, window.view()));
  // The local reader applies limits, filter and projection to the verified batches.
  const log::SegmentView view{
      .paths = std::make_shared<const log::SegmentPaths>(log::SegmentPaths{log_file()}),
      .base = start.offset,
      .end = end.offset,
      .bytes = end.position - start.position};
  log::SegmentIo io(window.view().first(view.bytes));
  request.check_crc = false;
  auto read = STROM_CO_TRY(log::read_segment(io, view, request, BatchPosition{start.offset, 0}));
  if (cursor != nullptr) {
    const BatchPosition next = batch_from(start, window.view().first(view.bytes), read.result.next_offset);
    prefetcher->advance(directory_, cursor, log_file(), {segment_.id, request.from, start, next, streak});
  }
  co_return std::move(read.result);
}

Task<Result<std::optional<Offset>>> SegmentReader::find_timestamp(model::Timestamp timestamp) {
  Offset from = segment_.logical_start;
  const Slice entries = co_await index(LogFileKind::kTimeIndex);
  const auto entry = floor_entry<log::TimeEntry>(entries.view(), std::max<int64_t>(timestamp.value, 0) - 1);
  if (entry && entry->relative_offset > from - segment_.start &&
      entry->relative_offset < segment_.logical_end - segment_.start) {
    // Commit timestamps never decrease, so any older batch is a valid starting point.
    const Offset hint = segment_.start + entry->relative_offset;
    const BatchPosition hinted = STROM_CO_TRY(co_await locate(hint));
    if (STROM_CO_TRY(co_await header_at(hinted)).commit_timestamp < timestamp) from = hint;
  }
  BatchPosition at = STROM_CO_TRY(co_await locate(from));
  while (at.offset < segment_.logical_end) {
    const LogBatchHeader header = STROM_CO_TRY(co_await header_at(at));
    if (header.commit_timestamp >= timestamp)
      co_return std::optional(std::max(at.offset, segment_.logical_start));
    at = {header.next_offset(), at.position + header.size};
  }
  co_return std::optional<Offset>();
}

Task<Result<LogBatchHeader>> SegmentReader::header_of(Offset offset) {
  const BatchPosition at = STROM_CO_TRY(co_await locate(offset));
  co_return co_await header_at(at);
}

Task<Result<SegmentReader::Checked>> SegmentReader::check(Offset from, size_t max_bytes) {
  const BatchPosition start = STROM_CO_TRY(co_await locate(from));
  const LogBatchHeader first = STROM_CO_TRY(co_await header_at(start));
  const size_t size = std::max(first.size, std::min(max_bytes, kMaxRemoteReadBytes));
  const Slice window = STROM_CO_TRY(co_await bytes_at(start.position, size));
  const BatchPosition end = STROM_CO_TRY(check_batches(start, window.view()));
  co_return Checked{end.offset, end.position - start.position};
}

Task<Result<Offset>> SegmentReader::skip_corrupt(Offset offset) {
  const auto header = co_await header_of(offset);
  if (header.ok()) co_return std::clamp(header->next_offset(), offset + 1, segment_.logical_end);
  if (header.code() != ErrorCode::kCorruptRecord) co_return header.error();
  // Without the batch's length, only the index knows where a later one starts.
  if (!offset_index_) offset_index_ = co_await index(LogFileKind::kIndex);
  const ByteView entries = offset_index_->view();
  for (size_t at = 0; at + log::OffsetEntry::kSize <= entries.size(); at += log::OffsetEntry::kSize) {
    const auto entry = log::OffsetEntry::decode(entries.data() + at);
    const Offset indexed = segment_.start + entry.relative_offset;
    if (indexed <= offset || indexed >= segment_.logical_end) continue;
    if (truncated_at_ && std::cmp_greater_equal(entry.position, *truncated_at_)) break;
    if (STROM_CO_TRY(co_await indexed_position(indexed)).offset > offset) co_return indexed;
  }
  co_return segment_.logical_end;
}

Task<Result<SegmentReader::End>> SegmentReader::find_end() {
  const BatchPosition indexed = STROM_CO_TRY(co_await indexed_position(segment_.end - 1));
  const End end = STROM_CO_TRY(co_await walk_to_end(indexed));
  if (end.at.position > indexed.position || indexed.position == 0) co_return end;
  co_return co_await walk_to_end({segment_.start, 0});
}

Task<Result<SegmentReader::End>> SegmentReader::walk_to_end(BatchPosition from) {
  End end{from, model::kNoTimestamp};
  while (end.at.position < segment_.bytes) {
    const auto header = co_await header_at(end.at);
    if (header.code() == ErrorCode::kCorruptRecord) break;
    if (!header.ok()) co_return header.error();
    end = {{header->next_offset(), end.at.position + header->size}, header->commit_timestamp, *header};
  }
  co_return end;
}

}  // namespace strom::remote
