// What a follower of a primary-key table does with its KV store: see standby.h.
#include <algorithm>

#include "base/contains.h"
#include "kv/store_directory.h"
#include "log/discard.h"
#include "replica/replica.h"
#include "replica/standby.h"

namespace strom::replica {

using async::Task;
using model::Offset;

bool Replica::is_standby() const {
  return config_.standby_limits != nullptr && config_.standby_limits->keeps_stores &&
         table_->has_primary_key() && !leads_ && !closed_ &&
         contains(state_.standby_replicas, config_.server);
}

std::optional<Offset> Replica::standby_offset() const {
  return standby_ != nullptr ? standby_->offset() : std::nullopt;
}

void Replica::create_standby() {
  if (standby_ != nullptr) return;
  standby_ = std::make_shared<Standby>(*config_.states, *config_.standby_limits, *log_,
                                       [this] { return standby_spec(); });
}

Standby* Replica::follower_store() {
  if (!next_copy() || match_ || !had_all_committed_ || !trusts_watermark()) return nullptr;
  if (!is_standby()) create_standby();
  return standby_.get();
}

// Only with a watermark that the leader has confirmed: rows below it are never truncated (INV-6).
void Replica::update_standby() {
  if (!is_standby()) return;
  create_standby();
  standby_->follow(high_watermark_);
  standby_->release(min_retain_);
}

// A standby that crashes must be able to continue from its files, because remote storage may be unavailable.
Offset Replica::changelog_needed_from() const {
  const std::optional<Offset> durable = standby_ != nullptr ? standby_->durable_offset() : std::nullopt;
  return std::min({high_watermark_, min_retain_, durable.value_or(high_watermark_)});
}

Task<StoreReadiness> Replica::store_readiness() {
  auto self = shared_from_this();
  if (!table_->has_primary_key() || kv_ != nullptr || high_watermark_ == Offset(0) ||
      (standby_ != nullptr && standby_->is_warm()))
    co_return StoreReadiness::kWarm;
  const Offset start = log_->start_offset();
  const Offset end = log_->end_offset();
  if (start == Offset(0)) co_return StoreReadiness::kLocal;
  async::Runtime& runtime = config_.states->runtime;
  const auto marks = co_await async::run_on(
      runtime.pool(), loop_, [&] { return kv::MarkFile(runtime.disk(), config_.state_directory).read(); });
  const bool usable = marks.ok() && marks->holds.applied >= start && marks->may_hold <= end;
  co_return usable ? StoreReadiness::kLocal : StoreReadiness::kRemote;
}

// Without the remote log: the local one reaches back to the snapshots.
Task<Result<kv::KvTablet::Spec>> Replica::standby_spec() {
  auto table = STROM_CO_TRY(co_await schemas_->state_table(table_));
  co_return kv::KvTablet::Spec{
      .path = path_, .directory = config_.state_directory, .table = std::move(table)};
}

Task<void> Replica::close_standby(bool flush) {
  const std::shared_ptr<Standby> standby = standby_;
  if (standby == nullptr) co_return;
  co_await standby->close(flush);
  standby_ = nullptr;
}

Task<Status> forget_lost_rows(const log::Log& log, Offset end) {
  auto work = [&directory = log.directory(), path = log.path(), log_end = log.end_offset(), end]() -> Status {
    kv::StoreDirectory store(directory.runtime().disk(), model::local_paths::kv_dir_beside(path));
    if (!store.disk().may_exist(store.path())) return {};
    const auto marks = store.mark().exists() ? store.mark().read() : kv::FileMarks();
    if (!marks.ok() && marks.code() != ErrorCode::kCorruptRecord)
      return kv::store_error(store.path(), marks.error());
    if (marks.ok() && marks->may_hold > log_end) {
      return log::discard_store(
          directory, path,
          {.reason = fmt::format(
               "the KV store beside it may hold changes up to offset {}, but the changelog ends at {}",
               marks->may_hold, log_end)});
    }
    STROM_TRY(store.prepare(end));
    return {};
  };
  co_return co_await async::run_on(log.directory().runtime().pool(), log.loop(), std::move(work));
}

// After an unclean election, rows that were committed may be uncommitted again, and be truncated later.
Task<Status> Replica::discard_state_above(Offset committed) {
  if (!table_->has_primary_key() || committed >= log_->end_offset()) co_return Status();
  co_await close_standby(true);
  if (closed_) co_return Status();
  co_return co_await forget_lost_rows(*log_, committed);
}

}  // namespace strom::replica
