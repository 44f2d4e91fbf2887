// How an Index deletes stale entries. A sweep reads all rows into a Bloom filter and then deletes the entries
// that the filter lacks, so it reads both stores sequentially. Where a lookup has met many stale entries,
// they are checked against their rows at once. Entries that are written meanwhile are in the filter, and
// stay.
#include <algorithm>

#include "base/logging.h"
#include "kv/index.h"
#include "kv/pre_write_buffer.h"

namespace strom::kv {

using async::Task;

namespace {

constexpr int64_t kMinChangesPerSweep = 1024;
constexpr int64_t kMaxSweepRatio = 8;
constexpr async::Duration kMinSweepPause = std::chrono::seconds(10);
constexpr async::Duration kMaxSweepPause = std::chrono::hours(24);
// A larger filter would be more exact. One that is too small only keeps more stale entries.
constexpr size_t kMaxLiveFilterStep = 64 << 20;
constexpr size_t kMaxLiveFilterBytes = 256 << 20;

}  // namespace

// An insert leaves no stale entry, which a row count reveals.
bool Index::is_sweep_due() const {
  const int64_t rows = site_.mark.row_count.value_or(rows_at_sweep_);
  const int64_t inserted = std::max<int64_t>(rows - rows_at_sweep_, 0);
  return changes_ - inserted >= std::max(kMinChangesPerSweep, rows * sweep_ratio_);
}

void Index::note_live(const BufferedPut& entries) {
  for (const StoreChange& entry : entries.changes) {
    const size_t more_bytes = live_->bytes() < kMaxLiveFilterBytes ? kMaxLiveFilterStep : 0;
    live_->add(entry.key.hash_within(live_salt_), more_bytes);
  }
}

Task<Status> Index::keep_clean() {
  async::Instant earliest = loop().now();
  // The buckets of a table open together, and should not all be swept together.
  const auto spread = site_.around.runtime.random() % static_cast<uint64_t>(kMaxSweepPause.count() / 2);
  async::Instant latest = earliest + kMaxSweepPause / 2 + async::Duration(spread);
  while (is_working()) {
    const async::Instant now = loop().now();
    if (now >= latest || (now >= earliest && is_sweep_due())) {
      // The purge of expired rows passes the index by.
      if (changes_ > 0 || site_.table->info()->options.kv_ttl) STROM_CO_TRY(co_await sweep());
      earliest = loop().now() + std::max(kMinSweepPause, 9 * (loop().now() - now));
      latest = loop().now() + kMaxSweepPause;
    } else if (!stale_ranges_.empty()) {
      IndexRanges ranges = std::move(stale_ranges_.front());
      stale_ranges_.pop_front();
      STROM_CO_TRY(co_await sweep_ranges(std::move(ranges)));
    } else {
      awaits_changes_ = !is_sweep_due();
      co_await changed_.wait({awaits_changes_ ? latest : earliest, &site_.scope.stop_source()});
    }
    live_.reset();
  }
  co_return Status();
}

// The entries of a put that the rows' store has not taken yet would look stale.
Task<void> Index::begin_tracking() {
  while (is_working() && !(is_complete() && applied_ == site_.mark.applied)) co_await poll();
  live_.emplace();
  live_salt_ = site_.around.runtime.random();
}

Task<Status> Index::sweep() {
  co_await begin_tracking();
  const int64_t changes = std::exchange(changes_, 0);
  const int64_t swept_before = swept_entries_;
  rows_at_sweep_ = site_.mark.row_count.value_or(rows_at_sweep_);
  int64_t rows = 0;
  for (std::optional<std::string> from = ""; from && is_working();) {
    IndexStep done = STROM_CO_TRY(co_await step(StepKind::kRows, *std::move(from)));
    from = std::move(done.next);
    rows += static_cast<int64_t>(done.examined);
    note_live(done.entries);
  }
  for (std::optional<std::string> from = ""; from && is_working();) {
    IndexStep done = STROM_CO_TRY(co_await step(StepKind::kEntries, *std::move(from)));
    from = std::move(done.next);
    STROM_CO_TRY(co_await erase_unless_live(done.entries));
  }
  if (!site_.mark.row_count) rows_at_sweep_ = rows;
  // Updates that leave the indexed columns alone make no stale entries, and need few sweeps.
  const int64_t swept = swept_entries_ - swept_before;
  sweep_ratio_ = std::clamp<int64_t>(changes / (swept + 1), 1, kMaxSweepRatio);
  log_debug("kv", "swept secondary index path={} rows={} deleted_entries={}", directory_, rows, swept);
  co_return Status();
}

// It gives up where most entries are current, since the lookup then only had many matches.
Task<Status> Index::sweep_ranges(IndexRanges ranges) {
  co_await begin_tracking();
  for (std::optional<std::string> from = ""; from && is_working();) {
    IndexStep done = STROM_CO_TRY(co_await step(StepKind::kStaleEntries, *std::move(from), ranges));
    from = done.entries.changes.size() >= done.examined / 8 ? std::move(done.next) : std::nullopt;
    STROM_CO_TRY(co_await erase_unless_live(done.entries));
  }
  co_return Status();
}

// The filter is asked again for each attempt, because a put may have added one of the entries since.
Task<Status> Index::erase_unless_live(const BufferedPut& entries) {
  while (is_working()) {
    ChangeCopier removals;
    for (const StoreChange& entry : entries.changes) {
      if (!live_->may_have(entry.key.hash_within(live_salt_))) removals.remove(entry.key);
    }
    const BufferedPut put = std::move(removals).finish(current_mark());
    if (put.changes.empty()) break;
    const Status applied = store_->apply(put);
    if (applied.ok()) swept_entries_ += static_cast<int64_t>(put.changes.size());
    if (store_->pressure() > 0 || !applied.ok()) co_await poll();
    if (applied.code() != ErrorCode::kStorageBackpressure) co_return applied;
  }
  co_return Status();
}

}  // namespace strom::kv
