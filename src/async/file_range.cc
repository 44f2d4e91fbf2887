#include "async/file_range.h"

#include "async/disk.h"
#include "async/net.h"
#include "async/worker.h"

namespace strom::async {
namespace {

// Pages that were in the cache this recently are assumed to be there still.
constexpr Duration kStaysResident = std::chrono::milliseconds(100);

Error range_revoked() {
  return make_error(ErrorCode::kLogStorage, "the file was truncated or closed before its bytes were sent");
}

Result<Slice> read_blocking(const FileRange& range) {
  const SharedBuffer buffer(range.size);
  const size_t count = STROM_TRY(range.source->file->read(range.offset, buffer.bytes()));
  // Checked after the read, since a truncation may run at the same time.
  if (*range.source->revoked) return range_revoked();
  if (count < range.size) return file_ends_early(range.offset + count);
  return Slice(buffer);
}

}  // namespace

FileRange FileRange::take_front(size_t count) {
  STROM_CHECK(count <= size, "taking {} bytes of a range of {}", count, size);
  FileRange front{source, offset, count};
  offset += count;
  size -= count;
  return front;
}

Task<Result<Slice>> read_range(EventLoop& loop, FileRange range) {
  Worker& pool = *range.source->pool;
  return run_on(pool, loop, [range = std::move(range)]() mutable {
    // The source is released before the caller resumes, which may then shut the pool down.
    return read_blocking(std::exchange(range, {}));
  });
}

Task<Status> send_range(Connection& connection, EventLoop& loop, FileRange range, Deadline deadline) {
  const RangeSource& source = *range.source;
  Instant resident_at = source.resident_at;
  while (range.size > 0) {
    if (*source.revoked) co_return range_revoked();
    if (const Instant now = loop.now(); now > resident_at + kStaysResident) {
      if (!source.file->is_resident(range.offset, range.size)) {
        std::vector<Slice> parts;
        parts.push_back(STROM_CO_TRY(co_await read_range(loop, range)));
        co_return co_await connection.write(std::move(parts), deadline);
      }
      resident_at = now;
    }
    const Result<size_t> sent =
        co_await connection.send_file(*source.file, range.offset, range.size, deadline);
    if (!sent.ok()) co_return sent.error();
    range.take_front(*sent);
  }
  co_return Status();
}

}  // namespace strom::async
