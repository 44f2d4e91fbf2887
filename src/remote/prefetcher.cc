#include "remote/prefetcher.h"

#include <algorithm>
#include <utility>

#include "fs/transfer_budget.h"

namespace strom::remote {

using async::Task;
using model::Offset;

namespace {

constexpr size_t kMaxCursorsPerLog = 64;
constexpr async::Duration kCursorCheckInterval = std::chrono::seconds(1);

}  // namespace

struct Prefetcher::Block : std::enable_shared_from_this<Block> {
  Block(Prefetcher& prefetcher, BlockRange of, fs::Lease held)
      : owner(prefetcher), range(std::move(of)), lease(std::move(held)), arrived(prefetcher.scope_.loop()) {
    owner.blocks_[range.key] = this;
  }
  Block(const Block&) = delete;
  Block& operator=(const Block&) = delete;
  ~Block() {
    const auto found = owner.blocks_.find(range.key);
    if (found != owner.blocks_.end() && found->second == this) owner.blocks_.erase(found);
  }

  Prefetcher& owner;
  const BlockRange range;
  fs::Lease lease;
  std::optional<Result<Slice>> outcome;
  async::WaitList arrived;
};

// A reader may have used only a part of its last read.
uint64_t Prefetcher::Cursor::streak_at(Offset from) const {
  if (!last_) return 0;
  if (from <= last_->from) return last_->streak;
  const double part =
      static_cast<double>(from - last_->from) / static_cast<double>(last_->next.offset - last_->from);
  const auto bytes = static_cast<double>(last_->next.position - last_->first.position);
  return last_->streak + static_cast<uint64_t>(std::min(part, 1.0) * bytes);
}

void Prefetcher::Cursor::count_in(ReaderCount* count) {
  if (count == count_) return;
  if (count_ != nullptr) --*count_;
  count_ = count;
  if (count_ != nullptr) ++*count_;
}

Task<void> Prefetcher::stop() {
  co_await scope_.stop();
  cursors_.clear();
}

std::shared_ptr<Prefetcher::Cursor> Prefetcher::cursor_for(const std::string& directory, Offset from) {
  std::shared_ptr<Cursor> best;
  if (const auto known = cursors_.find(directory); known != cursors_.end()) {
    for (const std::shared_ptr<Cursor>& cursor : known->second) {
      const ReadExtent& last = *cursor->last_;
      if (from < last.from || from > last.next.offset) continue;
      // A cursor that ends exactly here is probably the reader's own.
      if (best == nullptr || from == last.next.offset) best = cursor;
    }
  }
  if (best == nullptr) best = std::make_shared<Cursor>();
  best->used_at_ = scope_.loop().now();
  return best;
}

uint64_t Prefetcher::share() const {
  return store_.files().budget()->share_of(fs::Priority::kReadAhead) / std::max<size_t>(*readers_, 1);
}

// A reader above its share keeps what it has requested, and so shrinks as it reads.
void Prefetcher::request(Cursor& cursor, std::span<const BlockRange> wanted) {
  cursor.count_in(wanted.empty() ? nullptr : readers_.get());
  const uint64_t limit = share();
  std::vector<std::shared_ptr<Block>> held;
  uint64_t bytes = 0;
  for (const BlockRange& range : wanted) {
    std::shared_ptr<Block> block;
    if (const auto found = blocks_.find(range.key); found != blocks_.end()) {
      block = found->second->shared_from_this();
    } else if (held.empty() || bytes + range.size <= limit) {
      block = start(range);
    }
    if (block == nullptr) break;
    bytes += range.size;
    held.push_back(std::move(block));
  }
  cursor.blocks_ = std::move(held);
}

std::shared_ptr<Prefetcher::Block> Prefetcher::start(const BlockRange& range) {
  if (scope_.stopping()) return nullptr;
  std::optional<fs::Lease> lease = store_.files().budget()->try_reserve(range.size, fs::Priority::kReadAhead);
  if (!lease) return nullptr;
  auto block = std::make_shared<Block>(*this, range, *std::move(lease));
  scope_.spawn(download(block));
  return block;
}

// A block that has failed stays known, so that it is not requested again before a read needs it.
Task<void> Prefetcher::download(std::shared_ptr<Block> block) {
  const BlockRange& range = block->range;
  auto read = co_await store_.files().prefetch_range(scope_.loop(), range.file, range.position, range.size,
                                                     scope_.until_stopped());
  if (read.ok()) {
    block->outcome.emplace(Slice::own(*std::move(read)));
  } else {
    block->outcome.emplace(std::move(read).error());
    block->lease = fs::Lease();
  }
  block->arrived.notify_all();
}

Task<Result<std::optional<Slice>>> Prefetcher::await(std::string key) {
  const auto found = blocks_.find(key);
  if (found == blocks_.end()) co_return std::optional<Slice>();
  const std::shared_ptr<Block> block = found->second->shared_from_this();
  const bool had_ended = block->outcome.has_value();
  // The download has a deadline, and always sets the outcome.
  while (!block->outcome) co_await block->arrived.wait(async::Deadline{});
  const Result<Slice>& outcome = *block->outcome;
  if (outcome.ok()) co_return std::optional(*outcome);
  forget(key);
  if (had_ended) co_return std::optional<Slice>();
  co_return outcome.error();
}

void Prefetcher::advance(const std::string& directory, const std::shared_ptr<Cursor>& cursor,
                         const std::string& file, ReadExtent read) {
  if (scope_.stopping() || read.next.offset <= read.from) return;
  std::erase_if(cursor->blocks_, [&](const std::shared_ptr<Block>& block) {
    return block->range.position + block->range.size <= read.next.position && block->range.file == file;
  });
  cursor->last_ = std::move(read);
  cursor->used_at_ = scope_.loop().now();
  std::vector<std::shared_ptr<Cursor>>& known = cursors_[directory];
  if (std::ranges::find(known, cursor) != known.end()) return;
  if (known.size() == kMaxCursorsPerLog) {
    // Many seeks must not displace a sequential reader.
    known.erase(std::ranges::min_element(known, {}, [](const std::shared_ptr<Cursor>& one) {
      return std::pair(!one->blocks_.empty(), one->used_at_);
    }));
  }
  known.push_back(cursor);
  if (!std::exchange(is_expiring_, true)) scope_.spawn(expire_cursors());
}

Task<void> Prefetcher::expire_cursors() {
  while (!cursors_.empty() &&
         co_await async::sleep_for(scope_.loop(), kCursorCheckInterval, &scope_.stop_source()) ==
             async::WaitResult::kTimeout) {
    const async::Instant now = scope_.loop().now();
    for (auto& [directory, known] : cursors_) {
      std::erase_if(known, [now](const auto& cursor) { return now - cursor->used_at_ >= kReaderLifetime; });
      for (const std::shared_ptr<Cursor>& cursor : known) {
        if (now - cursor->used_at_ >= kCursorCheckInterval) shrink_to_share(*cursor);
      }
    }
    std::erase_if(cursors_, [](const auto& log) { return log.second.empty(); });
  }
  is_expiring_ = false;
}

// A reader that pauses must not keep the budget from those that came after it.
void Prefetcher::shrink_to_share(Cursor& cursor) const {
  if (cursor.blocks_.empty()) return;
  const uint64_t limit = share();
  uint64_t bytes = 0;
  size_t kept = 0;
  while (kept < cursor.blocks_.size() && bytes + cursor.blocks_[kept]->range.size <= limit)
    bytes += cursor.blocks_[kept++]->range.size;
  cursor.blocks_.resize(kept);
}

}  // namespace strom::remote
