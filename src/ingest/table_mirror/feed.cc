#include "ingest/table_mirror/feed.h"

#include <utility>

#include "base/display_text.h"
#include "base/logging.h"
#include "ingest/names.h"
#include "ingest/table_mirror/plan.h"
#include "ingest/target.h"
#include "ingest/topic_mirror/targets.h"

namespace strom::ingest::table_mirror {

using async::Task;

namespace {

constexpr Millis kFeedTick{50};
constexpr std::chrono::seconds kStoppedRetryInterval{5};
constexpr std::chrono::seconds kHealthySessionAge{15};

}  // namespace

Feed::Feed(FeedContext& context, const std::string& source)
    : context_(context),
      worker_(context.supervisor.worker()),
      source_(context.source),
      table_(context, source) {
  if (const int64_t stored = worker_.checkpoint().time.value; table_.state.listed && stored > 0)
    arrived_ms_ = stored;
  if (table_.state.broken.empty() || must_resync()) return;
  failure_ = table_.needs_resync(table_.state.broken).message;
  refusals_ = 2;
}

void Feed::follow_orders() { table_.gate.follow(*worker_.mirror_orders(), topic_mirror::gate_time(worker_)); }

Task<bool> Feed::run() {
  async::Backoff backoff({.first = Millis(50), .longest = Millis(2000)});
  while (!table_.stopping() && !abandoned_) {
    follow_orders();
    const int64_t sync = context_.supervisor.sync();
    if (table_.gate.promoted()) {
      failure_.clear();
      refusals_ = 0;
      synced_ = sync;
      if (const Status watched = co_await watch(); !watched.ok())
        table_.gate.take_failure(watched.error().message);
      co_await rest(kStoppedRetryInterval / 5 + Millis(20) * std::ssize(context_.checkpoints.states()), sync);
      continue;
    }
    if (refused_row_ || !table_.gate.may_write() || !source_.connected()) {
      tried_ = sync;
      const std::string why = source_.connected() ? failure_ : context_.supervisor.source_error();
      if (!why.empty()) table_.gate.take_failure(why);
      co_await worker_.pause(kFeedTick);
      continue;
    }
    const Status outcome = co_await run_session();
    const bool had_session = table_.session.has_value();
    co_await end_session();
    if (table_.stopping() || table_.gate.promoted()) continue;
    if (failure_.empty()) backoff.reset();
    take_outcome(outcome, sync);
    tried_ = sync;
    const bool idle = refusals_ > 1 || (outcome.ok() && !had_session);
    co_await rest(idle ? kStoppedRetryInterval : backoff.next(worker_.connection().random()), sync);
  }
  co_return !abandoned_;
}

// A sync or a promotion ends the rest.
Task<void> Feed::rest(async::Duration duration, int64_t sync) {
  const async::Instant until = table_.now() + duration;
  const int64_t orders = worker_.mirror_orders()->version;
  while (!table_.stopping() && !abandoned_ && table_.now() < until && context_.supervisor.sync() == sync &&
         worker_.mirror_orders()->version == orders)
    co_await worker_.pause(std::min<async::Duration>(kFeedTick, until - table_.now()));
}

void Feed::take_outcome(const Status& outcome, int64_t sync) {
  if (outcome.ok()) {
    failure_.clear();
    refusals_ = 0;
    synced_ = std::max(synced_, sync);
    return;
  }
  const ErrorCode code = outcome.code();
  if (code == kColumnsChanged && table_.gate.may_write() &&
      table_.now() - failing_since_ > kStoppedRetryInterval) {
    failing_since_ = table_.now();
    return;
  }
  std::string message = outcome.error().message;
  if (table_.is_rebuild && (code == ErrorCode::kTableNotExist || code == ErrorCode::kPartitionNotExists) &&
      table_.state.broken.empty() && failure_.empty()) {
    failure_ = std::move(message);  // The next session starts again.
    failing_since_ = table_.now();
    return;
  }
  if (code == client::kSourceTargetLost || code == ErrorCode::kPartitionNotExists)
    message = table_.needs_resync(message).message;
  // Stale metadata can cause a single refusal. A fenced writer only waits for the news of its promotion.
  const bool refusal = code == ErrorCode::kPartitionNotExists || code == ErrorCode::kPartitionMaxNum ||
                       (stops_table(code) && code != client::kSourceFenced);
  refused_row_ = code == ErrorCode::kRecordTooLarge || code == ErrorCode::kCorruptRecord;
  const bool was_stopped = refusals_ > 1;
  refusals_ = refusal ? std::min(refusals_ + 1, 2) : 0;
  if (refused_row_ || (refusal && !table_.state.broken.empty())) refusals_ = 2;
  if (failure_ != message || was_stopped != (refusals_ > 1)) {
    log_warn("ingest", "{} pipeline={} table={} reason={}",
             refusals_ > 1 ? "table stopped" : "table mirror failed, retrying", worker_.pipeline().name,
             table_.state.target, printable(message));
  }
  if (failure_.empty()) failing_since_ = table_.now();
  failure_ = std::move(message);
  table_.gate.take_failure(failure_);
}

// Returns without a session if the table has nothing to follow.
Task<Status> Feed::run_session() {
  // The time for which the source was unreachable does not confirm that its log is shorter.
  const std::optional<async::Instant> shorter_since = std::exchange(shorter_since_, std::nullopt);
  if (!STROM_CO_TRY(co_await open())) co_return Status();
  if (table_.is_rebuild) STROM_CO_TRY(co_await lake_.run());
  STROM_CO_TRY(co_await survey());
  shorter_since_ = shorter_since;
  STROM_CO_TRY(co_await verify_history());
  STROM_CO_TRY(co_await admit_partitions());
  if (std::exchange(refusals_, 0) > 0) failure_.clear();
  while (!table_.stopping()) {
    follow_orders();
    if (table_.gate.promoted()) break;
    STROM_CO_TRY(co_await tend());
    STROM_CO_TRY(co_await step());
  }
  co_return Status();
}

// Reads the source's ends when they are due, and does what a sync or a promotion asks for.
Task<Status> Feed::tend() {
  Session& session = *table_.session;
  const int64_t sync = context_.supervisor.sync();
  // One sync ends before the next begins, so that frequent syncs cannot keep moving the goals.
  const bool begins_sync = session.sync <= synced_ && sync > synced_;
  const bool is_awaited = begins_sync || table_.gate.wants_ends(topic_mirror::gate_time(worker_));
  if (is_awaited) session.next_deletion_count = table_.now();
  if (is_awaited || table_.now() >= session.next_survey) STROM_CO_TRY(co_await survey());
  if (begins_sync) {
    STROM_CO_TRY(co_await verify_history());
    session.sync = sync;
    for (auto& [name, partition] : session.partitions) {
      for (size_t i = 0; i < partition.buckets.size(); ++i)
        partition.buckets[i].goal = partition.source.offsets[i].end.value;
    }
  }
  if (table_.gate.wants_settling()) {
    STROM_CO_TRY(co_await survey());
    STROM_CO_TRY(co_await verify_history());
    STROM_CO_TRY(co_await table_.store());
    table_.gate.settled(topic_mirror::gate_time(worker_));
    session.next_deletion_count = table_.now();  // Any later survey may prepare the promotion.
  }
  co_return Status();
}

Task<Status> Feed::step() {
  Session& session = *table_.session;
  const int64_t changes = rows_.changes();
  if (table_.gate.may_write()) {
    STROM_CO_TRY(co_await admit_partitions());
    STROM_CO_TRY(co_await rows_.copy_some());
    STROM_CO_TRY(co_await rows_.follow_some());
  } else {
    co_await worker_.pause(kFeedTick);
  }
  STROM_CO_TRY(co_await acknowledge());
  bool verified = !table_.has_pending_partitions() && !table_.needs_copy();
  bool at_goal = table_.is_consistent(released_);
  for (const auto& [name, partition] : session.partitions) {
    for (const Bucket& bucket : partition.buckets) {
      verified = verified && bucket.cursor.verified();
      at_goal = at_goal && bucket.acknowledged >= bucket.goal;
    }
  }
  if ((verified && lag_records_ == 0) || rows_.changes() > changes ||
      table_.now() - session.opened > kHealthySessionAge)
    failure_.clear();
  if (session.sync > synced_ && verified && at_goal) {
    STROM_CO_TRY(co_await table_.checkpoint());
    // The status that follows a sync must not give the readiness from before it.
    STROM_CO_TRY(co_await survey());
    synced_ = session.sync;
  } else if (table_.now() >= session.next_checkpoint) {
    STROM_CO_TRY(co_await table_.checkpoint());
  }
  co_return Status();
}

Task<Status> Feed::acknowledge() {
  // Of a bucket that is behind, the target has what the source had at the last batch's commit time.
  int64_t arrived_ms = table_.has_pending_partitions() || table_.needs_copy() ? 0 : worker_.wall_ms();
  for (auto& [name, partition] : table_.session->partitions) {
    if (partition.dirty) STROM_CO_TRY(co_await partition.writer->flush(worker_.deadline()));
    const auto known = table_.state.partitions.find(name);
    for (size_t i = 0; known != table_.state.partitions.end() && i < partition.buckets.size(); ++i) {
      const BucketState& bucket = known->second.buckets[i];
      partition.buckets[i].acknowledged = bucket.needs_copy ? 0 : bucket.next;
      if (bucket.next < partition.source.offsets[i].end.value)
        arrived_ms = std::min(arrived_ms, bucket.seen_time);
    }
  }
  arrived_ms_ = std::max(arrived_ms_, arrived_ms);
  lag_records_ = table_.records_behind(true);
  co_return Status();
}

// Keeps the session's progress if the target confirms it, and otherwise returns to the last checkpoint.
Task<void> Feed::end_session() {
  if (table_.session) {
    if (table_.session->copy) co_await table_.session->copy->rows->close();
    table_.session->copy.reset();
    co_await rows_.stop_following();
    if (const Status kept = co_await table_.checkpoint(); !kept.ok()) {
      TableState earlier = context_.checkpoints.states().at(table_.name);
      earlier.broken = table_.state.broken;
      for (auto& [name, partition] : earlier.partitions) {
        const auto later = table_.state.partitions.find(name);
        if (later == table_.state.partitions.end() || later->second.id != partition.id) continue;
        for (size_t i = 0; i < std::min(partition.buckets.size(), later->second.buckets.size()); ++i) {
          partition.buckets[i].seen = later->second.buckets[i].seen;
          partition.buckets[i].seen_time = later->second.buckets[i].seen_time;
        }
      }
      table_.state = std::move(earlier);
    }
    for (auto& [name, partition] : table_.session->partitions) co_await table_.close_writer(partition);
    table_.session.reset();
  }
  context_.copies.leave(&table_);
  context_.checkpoints.put(table_.name, table_.state);
  if (!table_.state.broken.empty()) (void)co_await context_.checkpoints.store();
}

// Returns false if there is nothing to follow. Otherwise the target has the source's columns.
Task<Result<bool>> Feed::open() {
  std::optional<model::TableInfo> target =
      STROM_CO_TRY(co_await topic_mirror::find_mirror_target(worker_, table_.target_path));
  const bool owned = target && model::mirror_of(target->properties) == topic_mirror::own_mark(worker_);
  const bool selected = selects_table(worker_.pipeline(), {table_.path.database, table_.path.table});
  if (!target) table_.forget_successor();
  if (selected && !table_.state.broken.empty() && !must_resync())
    co_return table_.needs_resync(table_.state.broken);
  std::optional<model::TableInfo> source;
  if (selected) source = STROM_CO_TRY(co_await table_.find_source());
  gone_ = selected && !source;
  if (!source) {
    abandoned_ = !owned && !(target && target->table_id.value == table_.state.target_id);
    lag_records_.reset();
    table_.gate.take_failure(selected
                                 ? "the source table was dropped; use --force to keep the target as it is"
                                 : "the pipeline no longer selects it; use --force to keep it as it is");
    co_return false;
  }
  if (must_resync()) {
    STROM_CO_TRY(co_await begin_resync(*source, target));
    target.reset();
  }
  if (table_.state.target_id < 0) {
    if (!owned || !target || table_.state.source_id < 0)
      target = STROM_CO_TRY(co_await target_.create(*source));
    table_.state.target_id = target->table_id.value;
  }
  STROM_CO_TRY(co_await table_.check_rebuild_plan(*source));
  STROM_CO_TRY(target_.check_source(*source));
  STROM_CO_TRY(target_.check_target(target));
  const TargetSite site = STROM_CO_TRY(co_await target_site(source_, *source));
  table_.session.emplace(Session{.source = *std::move(source), .site = site, .opened = table_.now()});
  if (table_.session->source.has_primary_key())
    table_.session->router = STROM_CO_TRY(client::RowRouter::make(table_.session->source));
  STROM_CO_TRY(co_await target_.follow_columns(*std::move(target)));
  co_return true;
}

// The old target goes only once a new one can be planned, and can be undropped.
Task<Status> Feed::begin_resync(const model::TableInfo& source,
                                const std::optional<model::TableInfo>& target) {
  const TablePlan plan = STROM_CO_TRY(co_await plan_table(source_, source, {}, true));
  if (!plan.refusal().empty()) co_return Error{ErrorCode::kInvalidTable, plan.refusal()};
  if (target && model::mirror_of(target->properties) == topic_mirror::own_mark(worker_)) {
    STROM_CO_TRY(co_await topic_mirror::drop_mirror_target(worker_, table_.target_path, target->table_id));
    log_info("ingest", "dropped target for a resync pipeline={} table={}", worker_.pipeline().name,
             table_.target_path);
  } else if (target && target->table_id.value == table_.state.target_id) {
    co_return target_.check_target(target);
  }
  table_.state = {.target = table_.state.target,
                  .resync = worker_.pipeline().resync_revision(table_.state.target)};
  released_.clear();
  deletions_ = {};
  arrived_ms_ = worker_.wall_ms();
  co_return co_await table_.store();
}

}  // namespace strom::ingest::table_mirror
