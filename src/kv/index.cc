#include "kv/index.h"

#include <fmt/ranges.h>

#include "async/backoff.h"
#include "base/logging.h"
#include "kv/store_directory.h"

namespace strom::kv {

using async::Task;
using model::Offset;

namespace {

constexpr async::RetryPolicy kIndexRetries{.first = std::chrono::milliseconds(200),
                                           .longest = std::chrono::minutes(5)};
// An index that has worked for so long is rebuilt without delay.
constexpr async::Duration kHealthyIndexAge = std::chrono::hours(1);
// An index that refuses writes holds back the bucket's high watermark.
constexpr async::Duration kLongestIndexStall = std::chrono::seconds(20);
constexpr async::Duration kIndexPoll = std::chrono::milliseconds(20);
constexpr size_t kMaxStaleReports = 8;

struct OpenedIndex {
  std::unique_ptr<Store> store;
  Offset may_hold;
};

// What an unfinished build has left is of no use.
Result<OpenedIndex> open_index_store(const TabletSurroundings& around, const std::string& directory,
                                     Offset log_end) {
  const auto marks = MarkFile(around.runtime.disk(), directory).read();
  const bool usable = marks.ok() && marks->holds.applied > Offset(0) && marks->may_hold <= log_end;
  if (!usable && around.runtime.disk().may_exist(directory)) STROM_TRY(around.stores.remove(directory));
  OpenedIndex opened{STROM_TRY(around.stores.open(directory, log_end)), Offset(0)};
  if (usable && opened.store->opened_at().applied > Offset(0)) opened.may_hold = marks->may_hold;
  STROM_TRY(StoreDirectory(around.runtime.disk(), directory).remove_leftovers());
  return opened;
}

}  // namespace

Task<bool> IndexTurns::begin(async::Deadline deadline) {
  if (!std::exchange(taken_, true)) co_return true;
  co_return co_await waiting_.wait(deadline) == async::WaitResult::kReady;
}

void IndexTurns::end() {
  taken_ = !waiting_.empty();
  waiting_.notify_one();
}

Index::Index(IndexSite& site, IndexId id)
    : site_(site),
      id_(std::move(id)),
      directory_(async::join_path(StoreDirectory(site.around.runtime.disk(), site.directory).indexes(),
                                  name_of(id_))),
      changed_(site.around.loop) {}

std::string Index::name_of(const IndexId& id) {
  return fmt::format("{}{}", fmt::join(id.columns, "-"), id.ordered ? "-ordered" : "");
}

void Index::keep() {
  layout_ = std::make_shared<const IndexLayout>(*site_.table, id_);
  wanted_ = true;
  if (running_ || site_.scope.stopping()) return;
  running_ = opening_ = true;
  site_.scope.spawn(run());
}

void Index::drop() {
  wanted_ = maintained_ = false;
  error_.clear();
  changed_.notify_all();
}

Task<void> Index::await_opening() {
  while (opening_) co_await changed_.wait(async::Deadline{});
}

Task<Status> Index::rebuild(async::StopSource& stop) {
  co_await await_opening();
  maintained_ = false;
  error_.clear();
  changed_.notify_all();
  while (wanted_ && !is_complete() && error_.empty() && !stop.stop_requested()) co_await poll();
  if (!wanted_ || is_complete()) co_return Status();
  co_return make_error(ErrorCode::kKvStorage, "the index in {} was not rebuilt: {}", directory_,
                       error_.empty() ? "the bucket is closing" : error_);
}

void Index::fail(const Error& error) {
  log_warn("kv", "rebuilding secondary index bucket={} table={} path={} reason={}", site_.log.bucket(),
           site_.table->info()->path, directory_, error.message);
  error_ = error.message;
  maintained_ = false;
  changed_.notify_all();
}

Task<void> Index::run() {
  async::Backoff backoff(kIndexRetries);
  while (wanted_ && !site_.scope.stopping()) {
    const async::Instant began = loop().now();
    Status done = co_await open();
    if (!done.ok()) fail(done.error());
    opening_ = false;
    changed_.notify_all();
    if (is_working()) done = co_await fill();
    if (is_working() && done.ok()) done = co_await keep_clean();
    if (is_working() && !done.ok()) fail(done.error());
    if (maintained_) break;  // The site is closing.
    co_await discard();
    if (loop().now() - began > kHealthyIndexAge) backoff.reset();
    const async::Deadline retry = site_.scope.deadline_after(backoff.next(site_.around.runtime.random()));
    while (wanted_ && !error_.empty() && !retry.passed(loop()) && !retry.stopped())
      co_await changed_.wait(retry);
  }
  running_ = false;
}

Task<Status> Index::open() {
  auto work = [this, log_end = site_.log.end_offset()] {
    return open_index_store(site_.around, directory_, log_end);
  };
  OpenedIndex opened = STROM_CO_TRY(co_await async::run_on(pool(), loop(), work));
  store_ = std::move(opened.store);
  store_->on_corruption([&shard = loop(), weak = weak_from_this()](const Error& reason) {
    shard.post([weak, reason] {
      if (const auto index = weak.lock(); index != nullptr && index->maintained_) index->fail(reason);
    });
  });
  const Offset mark = store_->opened_at().applied;
  maintained_ = wanted_;
  filled_ = mark >= site_.mark.applied;
  applied_ = std::max(mark, site_.mark.applied);
  valid_from_ = opened.may_hold;
  refused_since_.reset();
  changes_ = mark > Offset(0) ? 1 : 0;  // The daily sweep finds what was stale before.
  rows_at_sweep_ = site_.mark.row_count.value_or(0);
  co_return Status();
}

Task<void> Index::discard() {
  live_.reset();
  stale_ranges_.clear();
  co_await close(false);
  const Status removed =
      co_await async::run_on(pool(), loop(), [this] { return site_.around.stores.remove(directory_); });
  if (!removed.ok())
    log_warn("kv", "failed to delete secondary index path={} reason={}", directory_, removed.error().message);
}

Task<void> Index::close(bool flush) {
  const bool flushes = flush && maintained_ && filled_;
  maintained_ = false;
  while (users_ > 0) co_await changed_.wait(async::Deadline{});
  if (store_ == nullptr) co_return;
  // If the flush fails, the next open replays more of the changelog.
  co_await async::run_on(pool(), loop(), [flushes, store = std::move(store_)]() mutable {
    const bool flushed = flushes && store->flush().ok();
    store.reset();
    return flushed;
  });
}

Task<void> Index::poll() { co_await async::sleep_for(loop(), kIndexPoll, &site_.scope.stop_source()); }

StateMark Index::current_mark() const {
  return {.applied = filled_ ? applied_ : store_->opened_at().applied, .row_count = std::nullopt};
}

Status Index::apply(const BufferedPut& put) {
  if (!maintained_ || put.mark.applied <= applied_) return {};
  Result<BufferedPut> entries = layout_->entries_of(put.changes);
  if (!entries.ok()) {
    fail(entries.error());
    return {};
  }
  entries->mark = current_mark();
  if (filled_) entries->mark.applied = put.mark.applied;
  if (Status applied = store_->apply(*entries); !applied.ok()) {
    if (!refused_since_) refused_since_ = loop().now();
    if (applied.code() == ErrorCode::kStorageBackpressure &&
        loop().now() - *refused_since_ < kLongestIndexStall)
      return applied;
    fail(applied.error());
    return {};
  }
  refused_since_.reset();
  applied_ = put.mark.applied;
  if (live_) note_live(*entries);
  changes_ += static_cast<int64_t>(put.changes.size());
  if (awaits_changes_ && is_sweep_due()) changed_.notify_all();
  return {};
}

void Index::release() {
  if (--users_ == 0 && !maintained_) changed_.notify_all();
}

Task<Result<IndexPage>> Index::lookup(IndexQuery query, ValueReader values) {
  STROM_CHECK(is_complete());
  auto self = shared_from_this();
  // The cursors are gone when the work is done, before a store can be closed.
  auto work = [&query, &values, layout = layout_, own_entries = store_->cursor(CursorUse::kOneCall),
               own_rows = site_.rows.cursor(CursorUse::kOneCall)]() mutable {
    const std::unique_ptr<StoreCursor> entries = std::move(own_entries);
    const std::unique_ptr<StoreCursor> rows = std::move(own_rows);
    return read_index_page(query, *layout, entries.get(), *rows, values);
  };
  ++users_;
  Result<IndexPage> page = co_await async::run_on(pool(), loop(), std::move(work));
  release();
  if (page.ok() && page->suspects != nullptr && maintained_ && stale_ranges_.size() < kMaxStaleReports) {
    stale_ranges_.push_back(page->suspects);
    changed_.notify_all();
  }
  co_return page;
}

Task<void> Index::flush() {
  if (!maintained_ || !filled_) co_return;
  auto self = shared_from_this();
  ++users_;
  const Status flushed = co_await async::run_on(pool(), loop(), [this] { return store_->flush(); });
  release();
  if (!flushed.ok() && maintained_) fail(flushed.error());
}

}  // namespace strom::kv
