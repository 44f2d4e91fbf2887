#include "server/refill/refill_job.h"

#include "async/backoff.h"
#include "base/logging.h"
#include "coordinator/lake/lake.h"
#include "coordinator/lake/rules.h"
#include "coordinator/replace/refill.h"

namespace strom::server {

using async::Task;
using coordinator::AdvanceRefill;
using model::Refill;

namespace {

constexpr async::RetryPolicy kRefillRetries{std::chrono::milliseconds(20), std::chrono::seconds(2)};
constexpr async::RetryPolicy kRefillLakePolls{std::chrono::milliseconds(20), std::chrono::milliseconds(200)};
constexpr int kSilentRefillAttempts = 6;  // New leaders and partitions need a moment.

}  // namespace

std::vector<model::TableBucket> buckets_in(const coordinator::TableState& table,
                                           const model::RefillScope& scope) {
  std::vector<model::TableBucket> buckets;
  coordinator::each_bucket_in(
      table, scope,
      [&](const model::TableBucket& name, const coordinator::BucketPlace&) { buckets.push_back(name); });
  return buckets;
}

RefillJob::RefillJob(Surroundings around, const coordinator::TableState& table)
    : around_(around),
      coordinator_(around.site.coordinator),
      state_(coordinator_.state()),
      scope_(around.site.scope),
      table_id_(table.id()),
      id_(table.registration.refill.id),
      decided_(table.registration.refill),
      info_(coordinator::table_info(table)) {}

Status RefillJob::check_is_current() const {
  STROM_TRY(coordinator_.check_leads());
  if (scope_.stopping()) return no_coordinator();
  const bool is_current = state_.find_table(table_id_) != nullptr && refill().count == decided_.count &&
                          refill().is_active() && refill().step != Refill::Step::kLost;
  return is_current ? Status() : make_error(ErrorCode::kInvalidTable, "replacement {} has ended", id_);
}

const coordinator::ReplacementState* RefillJob::find_record(std::optional<model::ReplacementId> id) const {
  const auto found = id ? state_.replacements.find(*id) : state_.replacements.end();
  return found != state_.replacements.end() && found->second.record.table == table_id_ ? &found->second
                                                                                       : nullptr;
}

BucketLink RefillJob::link(model::TableBucket bucket) const {
  return {around_.site, bucket, [this] { return check_is_current(); }};
}

Task<Status> RefillJob::submit(coordinator::Event event) {
  STROM_CO_TRY(check_is_current());
  STROM_CO_TRY(co_await coordinator_.submit(std::move(event)));
  ++progress_;
  co_return check_is_current();
}

Task<Status> RefillJob::advance(AdvanceRefill::Kind kind, int64_t rows) {
  return submit(AdvanceRefill{table_id_, id_, kind, rows});
}

Task<void> RefillJob::run() {
  async::Backoff backoff(kRefillRetries);
  while (check_is_current().ok()) {
    const int64_t before = progress_;
    const Status done = co_await take_step();
    if (done.ok() || progress_ != before) error_.clear();
    if (done.ok()) backoff.reset();
    if (done.ok() || !check_is_current().ok()) continue;
    if (backoff.attempts() >= kSilentRefillAttempts &&
        std::exchange(error_, done.error().message) != done.error().message)
      log_warn("coordinator", "refill is held up table={} replacement={} reason={}", info_.path, id_, error_);
    co_await async::sleep_for(scope_.loop(), backoff.next(around_.home.runtime().random()),
                              &scope_.stop_source());
  }
}

Task<Status> RefillJob::take_step() {
  info_ = coordinator::table_info(table());
  if (refill().step == Refill::Step::kFilled) co_return co_await await_lake();
  const Status done = co_await (refill().step == Refill::Step::kDecided ? cut() : fill());
  co_return done.code() == ErrorCode::kLogOffsetOutOfRange ? co_await give_up(done.error()) : done;
}

// The old rows return if they can.
Task<Status> RefillJob::give_up(Error reason) {
  STROM_CO_TRY(check_is_current());
  failure_ = std::move(reason.message);
  if (coordinator::can_cancel(state_, table())) {
    log_warn("coordinator", "cancelling a refill table={} replacement={} reason={}", info_.path, id_,
             failure_);
    co_return co_await submit(coordinator::DecideRefill{.table = table_id_,
                                                        .schema = table().schema_id,
                                                        .keep = around_.replacements.begin_keeping(),
                                                        .undoes = id_,
                                                        .is_forced = true});
  }
  const auto undone = co_await around_.replacements.undo(info_.path, id_, false, "");
  if (undone.ok()) {
    log_warn("coordinator", "cancelled a refill table={} replacement={} reason={}", info_.path, id_,
             failure_);
    co_return Status();
  }
  const bool is_final =
      undone.code() == ErrorCode::kInvalidTable || undone.code() == ErrorCode::kIneligibleReplica;
  if (!is_final || reason.code == ErrorCode::kLakeSnapshotNotExist) co_return undone.error();
  log_error("coordinator", "gave up a refill table={} replacement={} reason={}; {}", info_.path, id_,
            failure_, undone.error().message);
  co_return co_await advance(AdvanceRefill::Kind::kLose);
}

Task<Status> RefillJob::await_lake() {
  async::Backoff polls(kRefillLakePolls);
  std::optional<int32_t> earlier_failures;
  // A disabled lake keeps its rows, as after any other removal.
  while (coordinator::is_lake_table(table()) && (!table().lake || table().lake->refilled < decided_.count)) {
    const coordinator::LakeOverview::Table lake =
        STROM_CO_TRY(around_.lake.overview(info_.path)).tables.at(0);
    if (!earlier_failures || lake.tiering.state == model::TieringState::kScheduled)
      STROM_CO_TRY(around_.lake.request_sync(info_.path));
    earlier_failures = std::min(lake.tiering.failures, earlier_failures.value_or(INT32_MAX));
    error_ = lake.tiering.failures > *earlier_failures ? lake.tiering.error : "";
    if (error_.contains(model::kUndoneSnapshotIsGone) && decided_.undoes && !decided_.cancels)
      co_return co_await give_up(
          {ErrorCode::kLakeSnapshotNotExist, std::string(model::kUndoneSnapshotIsGone)});
    if (lake.lacks_worker) error_ = "no tiering worker is running";
    if (lake.tiering.paused_until > scope_.loop().now()) error_ = "the table's tiering is paused";
    if (lake.tiering.state == model::TieringState::kTiering) ++progress_;
    co_await async::sleep_for(scope_.loop(), polls.next(0), &scope_.stop_source());
    STROM_CO_TRY(check_is_current());
  }
  co_return co_await advance(AdvanceRefill::Kind::kFinish);
}

}  // namespace strom::server
