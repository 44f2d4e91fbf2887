// The background work of a KvTablet: a sweep (sweep.h) after a column was widened, and periodically under a
// row TTL, and a purge on request. Puts go on meanwhile.
#include <algorithm>

#include "base/logging.h"
#include "kv/indexes.h"
#include "kv/kv_tablet_call.h"
#include "kv/sweep.h"

namespace strom::kv {

using async::Task;

namespace {

constexpr async::Duration kSweepPoll = std::chrono::milliseconds(20);
constexpr async::Duration kSweepRetry = std::chrono::seconds(10);

// A row is read about four times in its life, and a bucket is swept at most a tenth of the time.
async::Duration purge_interval(Millis ttl, async::Duration last_sweep) {
  const async::Duration by_ttl = std::clamp<Millis>(ttl / 4, std::chrono::seconds(1), std::chrono::hours(6));
  return std::max(by_ttl, 9 * last_sweep);
}

}  // namespace

void KvTablet::set_table(std::shared_ptr<Table> table) {
  spec_.table = std::move(table);
  update_indexes();
  start_sweeper();
}

void KvTablet::start_sweeper() {
  table_changed_.notify_all();
  if (sweeper_.running() == 0 && (needs_widening() || spec_.table->info()->options.kv_ttl))
    sweeper_.spawn(run_sweeper());
}

Task<void> KvTablet::run_sweeper() {
  async::EventLoop& loop = around_.loop;
  const std::optional<Millis> ttl = spec_.table->info()->options.kv_ttl;
  async::Instant purge_at = loop.now();
  if (ttl) {
    // The buckets of a table open together, and should not all be swept together.
    const async::Duration half = purge_interval(*ttl, {}) / 2;
    purge_at =
        purge_at + half + async::Duration(around_.runtime.random() % static_cast<uint64_t>(half.count()));
  }
  while (usable().ok() && (ttl || needs_widening())) {
    const async::Instant began = loop.now();
    if (!needs_widening() && began < purge_at) {
      co_await table_changed_.wait(sweeper_.deadline_after(purge_at - began));
      continue;
    }
    const Status swept = co_await sweep();
    if (ttl) purge_at = loop.now() + purge_interval(*ttl, loop.now() - began);
    if (swept.ok() || !usable().ok()) continue;
    log_warn("kv", "KV sweep failed, retrying bucket={} table={} reason={}", log_.bucket(), spec_.path,
             swept.error().message);
    co_await async::sleep_for(loop, kSweepRetry, &sweeper_.stop_source());
  }
}

Task<Status> KvTablet::sweep() {
  const auto turn = co_await sweeps_.next();
  const std::shared_ptr<Table> table = spec_.table;
  const bool widens = needs_widening();
  if (widens) STROM_CO_TRY(co_await await_earlier_puts());
  std::optional<Buffer> from = Buffer();
  while (from) from = STROM_CO_TRY(co_await sweep_from(*std::move(from), table->values()));
  if (!widens) co_return Status();
  newest_.widened_to = table->schemas().widened_to();
  store_newest_mark();
  log_info("kv", "widened the stored rows bucket={} table={} schema={}", log_.bucket(), spec_.path,
           table->schemas().latest_id());
  co_return Status();
}

// Through the buffer, because the marks of the puts in it would undo this one.
void KvTablet::store_newest_mark() {
  const size_t before = buffer_.bytes();
  buffer_.add(ChangeCopier().finish(newest_));
  track_buffer(before);
  apply_until(mark_.applied);
}

void KvTablet::start_purge(model::Timestamp purged) {
  if (usable().ok() && purged > newest_.purged && purger_.running() == 0) purger_.spawn(run_purge(purged));
}

Task<void> KvTablet::run_purge(model::Timestamp purged) {
  const Status done = co_await purge();
  if (!usable().ok()) co_return;
  if (!done.ok()) {
    log_warn("kv", "KV purge failed, retrying bucket={} table={} reason={}", log_.bucket(), spec_.path,
             done.error().message);
    co_return;
  }
  STROM_CHECK(purged > newest_.purged, "two purges of bucket {} ran at once", log_.bucket());
  newest_.purged = purged;
  store_newest_mark();
  log_info("kv", "purged KV store bucket={} table={} bytes={}", log_.bucket(), spec_.path, store_bytes());
}

Task<Status> KvTablet::purge() {
  constexpr async::Duration kScanPoll = std::chrono::milliseconds(500);
  // DELETE does not find an expired row.
  if (spec_.table->info()->options.kv_ttl) STROM_CO_TRY(co_await sweep());
  for (StorePurgeStep step; !step.done;) {
    STROM_CO_TRY(usable());
    auto work = [&] { return store_->purge(step); };
    step = STROM_CO_TRY(co_await async::run_on(around_.runtime.pool(), around_.loop, work));
    purge_waits_ = step.waits;
    if (step.waits) co_await async::sleep_for(around_.loop, kScanPoll, &purger_.stop_source());
  }
  if (indexes_ == nullptr || closing_) co_return usable();
  co_return co_await indexes_->rebuild(purger_.stop_source());
}

// Puts that began under the previous schema may still bring narrow rows into the store.
Task<Status> KvTablet::await_earlier_puts() {
  (co_await turns_.next()).end();
  const model::Offset end = newest_.applied;
  while (usable().ok() && mark_.applied < end)
    co_await async::sleep_for(around_.loop, kSweepPoll, &sweeper_.stop_source());
  co_return usable();
}

// Returns the key at which the next step starts.
Task<Result<std::optional<Buffer>>> KvTablet::sweep_from(Buffer from,
                                                         std::shared_ptr<const ValueCodec> values) {
  STROM_CO_TRY(usable());
  written_during_sweep_.emplace();
  auto work = [&, cutoff = values->cutoff(wall_time()), owned = store_->cursor(CursorUse::kSweep)]() mutable {
    const std::unique_ptr<StoreCursor> cursor = std::move(owned);  // gone before the store can be closed
    return sweep_step(*cursor, from, *values, cutoff);
  };
  auto step = co_await async::run_on(around_.runtime.pool(), around_.loop, std::move(work));
  std::vector<uint64_t> written = *std::exchange(written_during_sweep_, std::nullopt);
  STROM_CO_TRY(usable());
  if (!step.ok()) co_return step.error();
  BufferedPut& put = step->put;
  if (!put.changes.empty()) std::ranges::sort(written);
  std::erase_if(put.changes, [&](const StoreChange& change) {
    return std::ranges::binary_search(written, change.key.hash);
  });
  if (put.changes.empty()) co_return std::move(step->next);
  put.mark = mark_;
  const Status applied = store_->apply(put);
  if (applied.code() == ErrorCode::kStorageBackpressure) {
    co_await async::sleep_for(around_.loop, kSweepPoll, &sweeper_.stop_source());
    co_return std::optional(std::move(from));
  }
  if (!applied.ok()) co_return fail_store(applied.error());
  rows_.apply(put.changes);
  swept_rows_ += put.changes.size();
  // Leaves flushes and compactions to the writers.
  if (store_->pressure() > 0) co_await async::sleep_for(around_.loop, kSweepPoll, &sweeper_.stop_source());
  co_return std::move(step->next);
}

}  // namespace strom::kv
