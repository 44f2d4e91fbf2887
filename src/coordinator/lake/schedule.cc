#include "coordinator/lake/schedule.h"

#include <algorithm>

namespace strom::coordinator {

using model::TieringState;

namespace {

// A row written just after one round has started is committed at the end of the next, within the freshness.
async::Instant next_round_of(const TieringSchedule::Table& table) {
  return table.started + std::max(table.spec.freshness - table.took, table.took);
}

}  // namespace

void TieringSchedule::set_tables(const std::map<model::TableId, Spec>& specs, TieringTime now) {
  for (auto entry = tables_.begin(); entry != tables_.end();) {
    if (specs.contains(entry->first)) {
      ++entry;
      continue;
    }
    first_epoch_ = std::max(first_epoch_, entry->second.epoch);
    entry = tables_.erase(entry);
  }
  for (const auto& [id, spec] : specs) {
    const auto [entry, added] = tables_.try_emplace(id);
    Table& table = entry->second;
    if (added) {
      table.epoch = first_epoch_;
      table.added = now.instant;
      table.started = {now.instant.ns - std::clamp(spec.age, async::Duration(0), spec.freshness).count()};
    }
    const bool changed = table.spec.freshness != spec.freshness;
    table.spec = spec;
    if ((added || changed) && table.state == TieringState::kScheduled) table.due = next_round_of(table);
  }
}

void TieringSchedule::advance(TieringTime now) {
  for (auto& [id, table] : tables_) {
    if (table.state == TieringState::kTiering && table.due <= now.instant) {
      const auto timeout = std::chrono::duration_cast<std::chrono::milliseconds>(timeout_of(table.worker));
      record_failure(table,
                     fmt::format("worker {} sent no heartbeat for {} ms", table.worker.name, timeout.count()),
                     false, now);
    }
    if (table.state != TieringState::kTiering && table.due <= now.instant)
      table.state = TieringState::kPending;
  }
}

bool TieringSchedule::may_get(const TieringWorker& worker, const Table& table) const {
  if (table.spec.strom_only) return worker.is_strom;
  return table.spec.flink_only ? !worker.is_strom : worker.is_strom || !config_.builtin;
}

async::Duration TieringSchedule::timeout_of(const TieringWorker& worker) const {
  return worker.is_strom ? config_.strom_timeout : config_.flink_timeout;
}

std::optional<TieringRound> TieringSchedule::assign(const TieringWorker& worker, TieringTime now) {
  const auto waiting_since = [](const Table& table) { return std::pair(table.due, table.started); };
  auto next = tables_.end();
  for (auto entry = tables_.begin(); entry != tables_.end(); ++entry) {
    if (entry->second.state != TieringState::kPending || !may_get(worker, entry->second)) continue;
    if (entry->second.paused_until > now.instant || entry->second.spec.awaits_lake_table) continue;
    if (next == tables_.end() || waiting_since(entry->second) < waiting_since(next->second)) next = entry;
  }
  if (next == tables_.end()) return std::nullopt;
  Table& table = next->second;
  table.state = TieringState::kTiering;
  table.worker = worker;
  table.reported = false;
  // A Strom worker may leave an idle table alone only in consecutive epochs.
  if (table.rerun && worker.is_strom) ++table.epoch;
  table.rerun = false;
  table.started = now.instant;
  table.due = now.instant + timeout_of(worker);
  return TieringRound{next->first, ++table.epoch};
}

Result<TieringSchedule::Table*> TieringSchedule::find_round(TieringRound round, bool is_report) {
  const auto found = tables_.find(round.table);
  if (found == tables_.end()) {
    return make_error(ErrorCode::kTableNotExist, "table ID {} does not exist or has its lake disabled",
                      round.table);
  }
  Table& table = found->second;
  if (round.epoch == table.epoch && table.state == TieringState::kTiering) return &table;
  if (round.epoch == table.epoch && table.reported && is_report) return static_cast<Table*>(nullptr);
  return make_error(ErrorCode::kFencedTieringEpoch,
                    "table ID {}: the round of tiering epoch {} is over; the table is {} in epoch {}",
                    round.table, round.epoch, to_string(table.state), table.epoch);
}

Status TieringSchedule::renew(TieringRound round, TieringTime now) {
  Table* table = STROM_TRY(find_round(round, false));
  table->due = now.instant + timeout_of(table->worker);
  return {};
}

Status TieringSchedule::finish(TieringRound round, bool more, std::optional<model::LakeTableSize> size,
                               TieringTime now) {
  Table* table = STROM_TRY(find_round(round, true));
  if (table == nullptr) return {};
  table->reported = true;
  table->failures = 0;
  table->round_time = now.wall;
  table->is_awaited = table->rerun || (table->is_awaited && more);
  if (size) table->size = size;
  table->took = now.instant - table->started;
  table->due = more || table->rerun ? now.instant : next_round_of(*table);
  table->state = table->due <= now.instant ? TieringState::kPending : TieringState::kScheduled;
  return {};
}

Status TieringSchedule::fail(TieringRound round, std::string error, TieringTime now) {
  Table* table = STROM_TRY(find_round(round, true));
  if (table != nullptr) record_failure(*table, std::move(error), true, now);
  return {};
}

// A lost worker is not the table's fault, unless it happens again.
void TieringSchedule::record_failure(Table& table, std::string error, bool reported, TieringTime now) const {
  constexpr int32_t kMaxDoublings = 20;
  const async::Duration backoff =
      std::min(config_.first_backoff * (int64_t{1} << std::min(table.failures, kMaxDoublings)),
               config_.longest_backoff);
  const bool at_once = table.rerun || (!reported && table.failures == 0);
  ++table.failures;
  table.reported = reported;
  table.error = std::move(error);
  table.error_time = now.wall;
  table.due = at_once ? now.instant : now.instant + backoff;
  table.state = at_once ? TieringState::kPending : TieringState::kFailed;
}

void TieringSchedule::release(const std::string& worker, const std::string& reason, TieringTime now) {
  for (auto& [id, table] : tables_) {
    if (table.state == TieringState::kTiering && table.worker.name == worker)
      record_failure(table, reason, false, now);
  }
}

void TieringSchedule::pause(model::TableId id, async::Instant until) {
  if (const auto found = tables_.find(id); found != tables_.end()) found->second.paused_until = until;
}

void TieringSchedule::follow(model::TableId id, model::TableId leader, TieringTime now) {
  const auto found = tables_.find(id);
  const auto first = tables_.find(leader);
  if (found == tables_.end() || first == tables_.end() || found->second.state != TieringState::kScheduled)
    return;
  Table& table = found->second;
  if (table.spec.freshness > first->second.spec.freshness ||
      now.instant - table.started < table.spec.freshness / 2)
    return;
  table.due = std::min(table.due, now.instant);
  table.state = TieringState::kPending;
}

void TieringSchedule::request_sync(model::TableId id, TieringTime now) {
  const auto found = tables_.find(id);
  if (found == tables_.end()) return;
  Table& table = found->second;
  table.rerun = table.is_awaited = true;
  if (table.state == TieringState::kTiering) return;
  table.due = std::min(table.due, now.instant);
  table.state = TieringState::kPending;
}

}  // namespace strom::coordinator
