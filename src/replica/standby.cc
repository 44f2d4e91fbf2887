#include "replica/standby.h"

#include <algorithm>

#include "async/backoff.h"
#include "base/logging.h"
#include "kv/indexes.h"
#include "kv/mark_file.h"
#include "kv/sweep.h"

namespace strom::replica {

using async::Task;
using model::Offset;

namespace {

// Small writes are replayed together. A promotion replays what arrived within about this time.
constexpr async::Duration kStandbyInterval = std::chrono::milliseconds(50);
constexpr async::RetryPolicy kStandbyRetries{.first = std::chrono::milliseconds(200),
                                             .longest = std::chrono::minutes(5)};
// A batch may arrive before its schema does. A failure that lasts longer closes the store.
constexpr int kToleratedStandbyFailures = 3;
constexpr int64_t kRecordsPerPurgeStep = 2048;

}  // namespace

Standby::Standby(const kv::TabletSurroundings& states, StandbyLimits& limits, log::Log& log,
                 MakeSpec make_spec)
    : states_(states),
      limits_(limits),
      log_(log),
      make_spec_(std::move(make_spec)),
      changed_(states.loop),
      closing_(states.loop),
      scope_(states.loop) {
  scope_.spawn(run());
}

void Standby::follow(Offset high_watermark) {
  if (std::exchange(target_, high_watermark) != high_watermark) changed_.notify_all();
}

void Standby::release(Offset offset) {
  if (std::exchange(released_, offset) != offset) changed_.notify_all();
}

void Standby::refresh() {
  table_changed_ = true;
  changed_.notify_all();
}

void Standby::request_purge(model::Timestamp purged) {
  requested_purge_ = purged;
  changed_.notify_all();
}

void Standby::retire() {
  target_.reset();
  interrupt();
  changed_.notify_all();
}

void Standby::interrupt() {
  if (round_) round_->request_stop();
}

Task<void> Standby::run() {
  async::Backoff backoff(kStandbyRetries);
  while (!scope_.stopping()) {
    if (!target_ && state_.store != nullptr) {
      co_await close_store(true);
      continue;
    }
    const bool needs_purge = requested_purge_ > purged_;
    if (!target_ && needs_purge) {
      if (const Status removed = co_await remove_unpurged_store(); !removed.ok())
        log_warn("replica", "KV purge failed, retrying bucket={} reason={}", log_.bucket(),
                 removed.error().message);
      continue;
    }
    const bool is_due =
        states_.loop.now() >= purge_at_ || needs_flush() || (table_changed_ && offset_) || needs_purge;
    if (!target_ || (*target_ <= offset_.value_or(Offset(0)) && !is_due)) {
      co_await changed_.wait({target_ ? purge_at_ : async::Instant::never(), &scope_.stop_source()});
      continue;
    }
    Status done = co_await catch_up();
    if (done.ok() && needs_flush() && !scope_.stopping()) done = co_await flush();
    if (done.ok()) {
      failures_ = 0;
      backoff.reset();
    } else {
      co_await note_failure(done.error());
    }
    co_await async::sleep_for(states_.loop,
                              done.ok() ? kStandbyInterval : backoff.next(states_.runtime.random()),
                              &scope_.stop_source());
  }
}

// Being interrupted is no failure.
Task<Status> Standby::catch_up() {
  table_changed_ = false;
  auto spec = STROM_CO_TRY(co_await make_spec_());
  spec.purged = std::exchange(requested_purge_, model::kNoTimestamp);
  replacing_ = offset_ && spec.purged > purged_;
  const bool rebuilds = !offset_ || *offset_ < log_.start_offset() || replacing_;
  StandbyLimits::Slots& slots = rebuilds ? limits_.rebuilding : limits_.tailing;
  while (slots.free == 0 && !scope_.stopping()) co_await slots.freed.wait(scope_.until_stopped());
  Status done;
  if (target_ && !scope_.stopping()) {
    --slots.free;
    done = co_await kv::advance_standby(states_, spec, log_, *target_, round_.emplace(), state_);
    if (done.ok()) done = co_await purge(spec.table, offset_ ? state_.applied.applied - *offset_ : 0);
    ++slots.free;
    if (round_->stop_requested()) done = Status();
    round_.reset();
    offset_ = state_.store != nullptr ? std::optional(state_.applied.applied) : std::nullopt;
    if (offset_ && rebuilds) durable_ = state_.store->opened_at().applied;
    if (offset_) purged_ = state_.applied.purged;
    tailing_ = !rebuilds;
  }
  if (slots.free > 0) slots.freed.notify_one();
  if (rebuilds && done.ok() && offset_ && target_)
    log_info("replica", "standby KV store opened bucket={} offset={}", log_.bucket(), *offset_);
  co_return done;
}

Task<Status> Standby::flush() {
  if (state_.indexes != nullptr) co_await state_.indexes->flush();
  STROM_CO_TRY(
      co_await async::run_on(states_.runtime.pool(), states_.loop, [this] { return state_.store->flush(); }));
  durable_ = state_.applied.applied;
  co_return Status();
}

// Expiry is not in the changelog. A sweep advances between replays, by about twice as many rows as they add.
Task<Status> Standby::purge(std::shared_ptr<kv::Table> table, int64_t replayed) {
  const std::optional<Millis> ttl = table->info()->options.kv_ttl;
  if (!ttl) co_return Status();
  const async::Duration interval =
      std::clamp<Millis>(*ttl / 4, std::chrono::seconds(1), std::chrono::hours(6));
  if (purge_at_ == async::Instant::never()) purge_at_ = states_.loop.now() + interval;
  const kv::ValueCodec& values = *table->values();
  for (int64_t steps = 1 + replayed / kRecordsPerPurgeStep;
       steps > 0 && states_.loop.now() >= purge_at_ && !scope_.stopping(); --steps) {
    const kv::ExpiryCutoff cutoff = values.cutoff(model::Timestamp(states_.runtime.clock().wall_ms()));
    auto work = [&, owned = state_.store->cursor(kv::CursorUse::kSweep)]() mutable {
      const std::unique_ptr<kv::StoreCursor> cursor =
          std::move(owned);  // gone before the store can be closed
      return kv::sweep_step(*cursor, purge_from_, values, cutoff);
    };
    kv::SweepStep step =
        STROM_CO_TRY(co_await async::run_on(states_.runtime.pool(), states_.loop, std::move(work)));
    if (!step.put.changes.empty()) {
      step.put.mark = state_.applied;
      const Status applied = state_.store->apply(step.put);
      if (applied.code() == ErrorCode::kStorageBackpressure) break;
      if (!applied.ok()) co_return applied;
      log_debug("replica", "swept standby KV store bucket={} rows={}", log_.bucket(),
                step.put.changes.size());
    }
    if (!step.next) purge_at_ = states_.loop.now() + interval;
    purge_from_ = std::move(step.next).value_or(Buffer());
  }
  co_return Status();
}

// A former leader or standby has left it. The snapshot and the changelog have all its current rows.
Task<Status> Standby::remove_unpurged_store() {
  STROM_CHECK(state_.store == nullptr);
  const model::Timestamp wanted = std::exchange(requested_purge_, model::kNoTimestamp);
  const std::string directory = STROM_CO_TRY(co_await make_spec_()).directory;
  auto work = [&]() -> Status {
    const kv::MarkFile file(states_.runtime.disk(), directory);
    if (!states_.runtime.disk().may_exist(directory)) return {};
    if (!file.exists()) return states_.stores.remove(directory);
    const auto marks = file.read();
    if (!marks.ok() && marks.code() != ErrorCode::kCorruptRecord) return marks.error();
    return marks.ok() && marks->holds.purged >= wanted ? Status() : states_.stores.remove(directory);
  };
  STROM_CO_TRY(co_await async::run_on(states_.runtime.pool(), states_.loop, work));
  purged_ = wanted;
  co_return Status();
}

Task<void> Standby::note_failure(Error error) {
  if (++failures_ <= kToleratedStandbyFailures) co_return;
  log_warn("replica", "standby KV store failed, retrying bucket={} reason={}", log_.bucket(), error.message);
  co_await close_store(true);
}

Task<void> Standby::close_store(bool flush) {
  const auto turn = co_await closing_.next();
  offset_.reset();
  purge_at_ = async::Instant::never();
  if (state_.store == nullptr) co_return;
  if (const auto indexes = std::exchange(state_.indexes, nullptr)) co_await indexes->close(flush);
  // If the flush fails, the next open replays more of the changelog.
  co_await async::run_on(states_.runtime.pool(), states_.loop,
                         [flush, store = std::move(state_.store)]() mutable {
                           const bool flushed = flush && store->flush().ok();
                           store.reset();
                           return flushed;
                         });
}

Task<void> Standby::finish(async::StopSource& stop) {
  async::StopCallback with_server;
  with_server.arm(&stop, [](void* self) { static_cast<Standby*>(self)->interrupt(); }, this);
  if (stop.stop_requested() || replacing_) interrupt();
  co_await scope_.stop();
  if (failures_ > 0) co_await close_store(true);
}

Task<void> Standby::close(bool flush) {
  interrupt();
  co_await scope_.stop();
  co_await close_store(flush);
}

}  // namespace strom::replica
