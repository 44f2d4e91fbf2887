#include "vault/transfer.h"

#include <algorithm>

#include "async/join.h"
#include "base/crc32c.h"
#include "fs/semaphore.h"
#include "s3/s3_file_system.h"

namespace strom::vault {

using async::Task;

namespace {

// Small files are bound by latency. Each large one holds a part of 8 MiB in memory.
constexpr size_t kConcurrentFiles = 16;
constexpr size_t kConcurrentLargeFiles = 6;
constexpr uint64_t kLargeFileBytes = uint64_t{1} << 20;
constexpr uint64_t kVerifiedPartBytes = uint64_t{8} << 20;

class Mover {
 public:
  Mover(async::EventLoop& loop, std::vector<Move>& moves, Progress& progress, TransferOptions options)
      : loop_(loop), moves_(moves), progress_(progress), options_(std::move(options)) {}

  Task<Status> work() {
    while (outcome_.ok() && next_ < moves_.size()) {
      Move& move = moves_[next_++];
      if (move.is_done) continue;
      Status moved = co_await move_one(move);
      if (moved.code() == ErrorCode::kCorruptRecord && options_.on_damage && outcome_.ok()) {
        options_.on_damage(move, moved.error());
        moved = Status();
      }
      if (outcome_.ok()) outcome_ = moved.ok() ? report() : moved;
    }
    co_return outcome_;
  }

  const Status& outcome() const { return outcome_; }

 private:
  Status report() const { return options_.on_progress ? options_.on_progress() : Status(); }

  Task<Status> move_one(Move& move) {
    fs::Semaphore::Permit permit;
    if (move.size > kLargeFileBytes) permit = co_await large_.acquire(loop_, {});
    fs::Content seen;
    const fs::NextPart next = [&](uint64_t length) { return read_part(move, seen, length); };
    if (options_.to) {
      STROM_CO_TRY(co_await options_.to(move.to, move.size, next));
    } else {
      for (bool is_first = true; is_first || seen.size < move.size; is_first = false)
        STROM_CO_TRY(co_await next(std::min(kVerifiedPartBytes, move.size - seen.size)));
    }
    STROM_CHECK(seen.size == move.size, "{} of {} bytes were written", seen.size, move.size);
    move.crc32c = seen.crc32c;
    move.is_done = true;
    ++progress_.files;
    co_return Status();
  }

  // The last part asks for one more byte, which shows a file that is too long.
  Task<Result<fs::Part>> read_part(const Move& move, fs::Content& seen, uint64_t length) {
    constexpr ErrorCode kCode = ErrorCode::kCorruptRecord;
    STROM_CO_TRY(Status(outcome_));
    const bool is_last = seen.size + length == move.size;
    Result<Buffer> bytes = co_await options_.from(move.from, seen.size, length + (is_last ? 1 : 0));
    if (bytes.cause() == Cause::kNotFound)
      co_return make_error(kCode, Cause::kNotFound, "{} is missing", move.from);
    if (!bytes.ok()) co_return bytes.error();
    if (bytes->size() != length) {
      co_return make_error(kCode, "{} is {} than the expected {} bytes", move.from,
                           bytes->size() < length ? "shorter" : "longer", move.size);
    }
    const uint32_t checksum = crc32c(*bytes);
    seen = {.size = seen.size + length, .crc32c = joined_crc32c(seen.crc32c, checksum, length)};
    if (is_last && move.crc32c && seen.crc32c != *move.crc32c) {
      co_return make_error(kCode, "{} has the checksum {:08x}, expected {:08x}", move.from, seen.crc32c,
                           *move.crc32c);
    }
    progress_.bytes += length;
    STROM_CO_TRY(report());
    co_return fs::Part{Slice::own(*std::move(bytes)), checksum};
  }

  async::EventLoop& loop_;
  std::vector<Move>& moves_;
  Progress& progress_;
  const TransferOptions options_;
  fs::Semaphore large_{kConcurrentLargeFiles};
  size_t next_ = 0;
  Status outcome_;
};

// A local file system does not say that a file is missing, so its directory is asked.
Task<Result<Buffer>> read_or_miss(fs::FileSystem& files, async::EventLoop& loop, std::string path,
                                  std::pair<uint64_t, uint64_t> range, async::Deadline deadline) {
  Result<Buffer> bytes = co_await files.read_range(loop, path, range.first, range.second, deadline);
  if (bytes.ok() || s3::is_s3_uri(path)) co_return bytes;
  const auto entries = co_await files.list(loop, async::parent_path(path), deadline);
  if (entries.ok() &&
      std::ranges::count(*entries, path.substr(path.rfind('/') + 1), &fs::FileEntry::name) == 0)
    co_return Error{bytes.code(), bytes.error().message, Cause::kNotFound};
  co_return bytes;
}

}  // namespace

Reader reader_of(fs::FileSystem& files, async::EventLoop& loop, async::Deadline deadline) {
  return [&files, &loop, deadline](std::string path, uint64_t offset, uint64_t length) {
    return read_or_miss(files, loop, std::move(path), {offset, length}, deadline);
  };
}

Writer writer_of(fs::FileSystem& files, async::EventLoop& loop, async::Deadline deadline) {
  if (auto* store = dynamic_cast<s3::S3FileSystem*>(&files)) {
    return [store, &loop, deadline](std::string path, uint64_t size, fs::NextPart next) {
      return store->write_parts(loop, std::move(path), size, std::move(next), deadline);
    };
  }
  auto* local = dynamic_cast<fs::LocalFileSystem*>(&files);
  STROM_CHECK(local != nullptr, "the file system of {} cannot write parts", files.root());
  return [local, &loop](std::string path, uint64_t size, fs::NextPart next) {
    return local->write_parts(loop, std::move(path), size, std::move(next));
  };
}

Task<Status> transfer(async::EventLoop& loop, std::vector<Move>& moves, Progress& progress,
                      TransferOptions options) {
  for (const Move& move : moves) {
    if (move.is_done) continue;
    ++progress.total_files;
    progress.total_bytes += move.size;
  }
  Mover mover(loop, moves, progress, std::move(options));
  std::vector<Task<Status>> workers;
  while (workers.size() < kConcurrentFiles) workers.push_back(mover.work());
  (void)co_await async::when_all(loop, std::move(workers));
  co_return mover.outcome();
}

Task<Status> skip_present(async::EventLoop& loop, fs::FileSystem& target, std::string directory,
                          std::vector<Move>& moves, Progress& progress) {
  const std::vector<fs::FileEntry> present = STROM_CO_TRY(co_await target.list_tree(loop, directory));
  const std::string prefix = async::join_path(directory, "");
  for (Move& move : moves) {
    if (move.is_done || !move.to.starts_with(prefix)) continue;
    const std::string name = move.to.substr(prefix.size());
    const auto found = std::ranges::lower_bound(present, name, {}, &fs::FileEntry::name);
    if (found == present.end() || found->name != name || found->size != move.size) continue;
    move.is_done = true;
    ++progress.skipped_files;
    progress.skipped_bytes += move.size;
  }
  co_return Status();
}

}  // namespace strom::vault
