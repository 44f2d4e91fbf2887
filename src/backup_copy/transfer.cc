#include "backup_copy/transfer.h"

#include <algorithm>

#include "async/join.h"
#include "base/crc32c.h"
#include "fs/parts.h"

namespace strom::backup_copy {

using async::Task;

namespace {

// Small files are bound by latency, and large ones by the budget.
constexpr size_t kConcurrentFiles = 24;

class DiscardingSink final : public fs::PartSink {
 public:
  Task<Status> put_whole(fs::Part, async::Deadline) override { co_return Status(); }
  Task<Status> put(fs::PartPosition, fs::Part, async::Deadline) override { co_return Status(); }
  Task<Status> complete(async::Deadline) override { co_return Status(); }
  Task<void> abort() override { co_return; }
};

Status check_moved_content(const Move& move, const fs::Content& seen) {
  if (!move.crc32c || seen.crc32c == *move.crc32c) return {};
  return make_error(ErrorCode::kCorruptRecord, "{} has the checksum {:08x}, expected {:08x}", move.from,
                    seen.crc32c, *move.crc32c);
}

class Mover {
 public:
  Mover(async::EventLoop& loop, std::vector<Move>& moves, Progress& progress, TransferOptions options)
      : loop_(loop),
        moves_(moves),
        progress_(progress),
        options_(std::move(options)),
        budget_(options_.to != nullptr ? options_.to->budget() : fs::TransferBudget::create()) {}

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
    std::unique_ptr<fs::PartSink> sink = std::make_unique<DiscardingSink>();
    if (options_.to != nullptr) sink = STROM_CO_TRY(options_.to->open_sink(loop_, move.to));
    fs::PartSource source{.name = move.from,
                          .size = move.size,
                          .read = std::bind_front(&Mover::read_part, this, std::cref(move)),
                          .spare_bytes = 1,
                          .check = std::bind_front(check_moved_content, std::cref(move))};
    const fs::Content seen =
        STROM_CO_TRY(co_await fs::copy_parts(loop_, *budget_, std::move(source), *sink, {}));
    move.crc32c = seen.crc32c;
    move.is_done = true;
    ++progress_.files;
    co_return Status();
  }

  // The last part asks for one more byte, which shows a file that is too long.
  Task<Result<fs::Part>> read_part(const Move& move, uint64_t offset, SharedBuffer into,
                                   async::Deadline deadline) {
    constexpr ErrorCode kCode = ErrorCode::kCorruptRecord;
    STROM_CO_TRY(Status(outcome_));
    const uint64_t length = std::min<uint64_t>(into.size(), move.size - offset);
    Result<Slice> bytes = co_await options_.from(move.from, offset, std::move(into), deadline);
    if (bytes.cause() == Cause::kNotFound)
      co_return make_error(kCode, Cause::kNotFound, "{} is missing", move.from);
    if (!bytes.ok()) co_return bytes.error();
    if (bytes->size() != length) {
      co_return make_error(kCode, "{} is {} than the expected {} bytes", move.from,
                           bytes->size() < length ? "shorter" : "longer", move.size);
    }
    const uint32_t checksum = crc32c(bytes->view());
    progress_.bytes += length;
    STROM_CO_TRY(report());
    co_return fs::Part{*std::move(bytes), checksum};
  }

  async::EventLoop& loop_;
  std::vector<Move>& moves_;
  Progress& progress_;
  const TransferOptions options_;
  const std::shared_ptr<fs::TransferBudget> budget_;
  size_t next_ = 0;
  Status outcome_;
};

}  // namespace

Reader reader_of(fs::FileSystem& files, async::EventLoop& loop) {
  return std::bind_front(&fs::FileSystem::read_into, &files, std::ref(loop));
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

}  // namespace strom::backup_copy
