// The sessions of a feed, with their checkpoints and syncs, and the steps of a promotion.
#include "ingest/cluster/feed.h"

#include <utility>

#include "async/join.h"
#include "base/display_text.h"
#include "base/logging.h"
#include "ingest/mirror/targets.h"
#include "ingest/target.h"

namespace strom::ingest::cluster {

using async::Task;

namespace {

constexpr Millis kFeedTick{50};
constexpr std::chrono::seconds kStoppedRetryInterval{5};
constexpr std::chrono::seconds kHealthySessionAge{15};
constexpr size_t kCheckpointsAtOnce = 8;

}  // namespace

Feed::Feed(FeedContext& context, const std::string& source)
    : context_(context),
      worker_(context.source.worker()),
      source_(context.source),
      number_(context.feeds++),
      name_(source),
      path_(model::TablePath::parse(source).value()),
      state_(context.checkpoints.states().at(source)),
      target_path_(model::TablePath::parse(state_.target).value()),
      gate_(mirror::make_gate(worker_, state_.target)),
      arrived_ms_(worker_.wall_ms()) {
  if (const int64_t stored = worker_.checkpoint().time.value; state_.listed && stored > 0)
    arrived_ms_ = stored;
  if (state_.broken.empty() || must_resync()) return;
  failure_ = needs_resync(state_.broken).message;
  refusals_ = 2;
}

void Feed::follow_orders() { gate_.follow(*worker_.mirror_orders(), mirror::gate_time(worker_)); }

Error Feed::needs_resync(std::string_view cause) const {
  return make_error(ErrorCode::kInvalidTable,
                    "{}. To copy the table again, run {}; to keep the target as it is, run `strom ingest "
                    "promote {} {} --force`",
                    cause, resync_command(worker_.pipeline(), state_.target), worker_.pipeline().name,
                    state_.target);
}

Error Feed::broken(std::string_view cause) {
  state_.broken = cause;
  return needs_resync(cause);
}

Task<bool> Feed::run() {
  async::Backoff backoff({.first = Millis(50), .longest = Millis(2000)});
  while (!stopping() && !abandoned_) {
    follow_orders();
    const int64_t sync = context_.supervisor.sync();
    if (gate_.promoted()) {
      failure_.clear();
      refusals_ = 0;
      synced_ = sync;
      if (const Status watched = co_await watch(); !watched.ok()) gate_.take_failure(watched.error().message);
      co_await rest(kStoppedRetryInterval / 5 + Millis(20) * std::ssize(context_.checkpoints.states()), sync);
      continue;
    }
    if (refused_row_ || !gate_.may_write() || !source_.connected()) {
      if (refused_row_) synced_ = sync;
      const std::string why = source_.connected() ? failure_ : context_.supervisor.source_error();
      if (!why.empty()) gate_.take_failure(why);
      co_await worker_.pause(kFeedTick);
      continue;
    }
    const Status outcome = co_await run_session();
    const bool had_session = session_.has_value();
    co_await end_session();
    if (stopping() || gate_.promoted()) continue;
    if (failure_.empty()) backoff.reset();
    take_outcome(outcome, sync);
    const bool idle = refusals_ > 1 || (outcome.ok() && !had_session);
    co_await rest(idle ? kStoppedRetryInterval : backoff.next(worker_.connection().random()), sync);
  }
  co_return !abandoned_;
}

// A sync or a promotion ends the rest.
Task<void> Feed::rest(async::Duration duration, int64_t sync) {
  const async::Instant until = now() + duration;
  const int64_t orders = worker_.mirror_orders()->version;
  while (!stopping() && !abandoned_ && now() < until && context_.supervisor.sync() == sync &&
         worker_.mirror_orders()->version == orders)
    co_await worker_.pause(std::min<async::Duration>(kFeedTick, until - now()));
}

void Feed::take_outcome(const Status& outcome, int64_t sync) {
  if (outcome.ok()) {
    failure_.clear();
    refusals_ = 0;
    synced_ = std::max(synced_, sync);
    return;
  }
  const ErrorCode code = outcome.code();
  if (code == kColumnsChanged && gate_.may_write() && now() - failing_since_ > kStoppedRetryInterval) {
    failing_since_ = now();
    return;
  }
  std::string message = outcome.error().message;
  if (code == client::kSourceTargetLost || code == ErrorCode::kPartitionNotExists)
    message = needs_resync(message).message;
  // Stale metadata can cause a single refusal. A fenced writer only waits for the news of its promotion.
  const bool refusal = code == ErrorCode::kPartitionNotExists || code == ErrorCode::kPartitionMaxNum ||
                       (stops_table(code) && code != client::kSourceFenced);
  refused_row_ = code == ErrorCode::kRecordTooLarge || code == ErrorCode::kCorruptRecord;
  const bool was_stopped = refusals_ > 1;
  refusals_ = refusal ? std::min(refusals_ + 1, 2) : 0;
  if (refused_row_ || (refusal && !state_.broken.empty())) refusals_ = 2;
  if (refusals_ > 1) synced_ = std::max(synced_, sync);
  if (failure_ != message || was_stopped != (refusals_ > 1)) {
    log_warn("ingest", "{} pipeline={} table={} reason={}",
             refusals_ > 1 ? "table stopped" : "table mirror failed, retrying", worker_.pipeline().name,
             state_.target, printable(message));
  }
  if (failure_.empty()) failing_since_ = now();
  failure_ = std::move(message);
  gate_.take_failure(failure_);
}

// Returns without a session if the table has nothing to follow.
Task<Status> Feed::run_session() {
  // The time for which the source was unreachable does not confirm that its log is shorter.
  const std::optional<async::Instant> shorter_since = std::exchange(shorter_since_, std::nullopt);
  if (!STROM_CO_TRY(co_await open())) co_return Status();
  STROM_CO_TRY(co_await survey());
  shorter_since_ = shorter_since;
  STROM_CO_TRY(co_await verify_history());
  STROM_CO_TRY(co_await admit_partitions());
  if (std::exchange(refusals_, 0) > 0) failure_.clear();
  while (!stopping()) {
    follow_orders();
    if (gate_.promoted()) break;
    STROM_CO_TRY(co_await tend());
    STROM_CO_TRY(co_await step());
  }
  co_return Status();
}

// Reads the source's ends when they are due, and does what a sync or a promotion asks for.
Task<Status> Feed::tend() {
  Session& session = *session_;
  const int64_t sync = context_.supervisor.sync();
  const bool begins_sync = sync > session.sync && sync > synced_;
  const bool surveys =
      begins_sync || now() >= session.next_survey || gate_.wants_ends(mirror::gate_time(worker_));
  if (surveys) STROM_CO_TRY(co_await survey());
  if (begins_sync) {
    STROM_CO_TRY(co_await verify_history());
    session.sync = sync;
    for (auto& [name, partition] : session.partitions) {
      for (size_t i = 0; i < partition.buckets.size(); ++i)
        partition.buckets[i].goal = partition.source.offsets[i].end.value;
    }
  }
  if (gate_.wants_settling()) {
    STROM_CO_TRY(co_await survey());
    STROM_CO_TRY(co_await verify_history());
    STROM_CO_TRY(co_await store());
    gate_.settled(mirror::gate_time(worker_));
  }
  co_return Status();
}

Task<Status> Feed::step() {
  Session& session = *session_;
  const int64_t changes = changes_;
  if (gate_.may_write()) {
    STROM_CO_TRY(co_await admit_partitions());
    STROM_CO_TRY(co_await copy_some());
    STROM_CO_TRY(co_await follow_some());
  } else {
    co_await worker_.pause(kFeedTick);
  }
  STROM_CO_TRY(co_await acknowledge());
  bool verified = !has_pending_partitions() && !needs_copy();
  bool at_goal = is_consistent();
  for (const auto& [name, partition] : session.partitions) {
    for (const Bucket& bucket : partition.buckets) {
      verified = verified && bucket.cursor.verified();
      at_goal = at_goal && bucket.acknowledged >= bucket.goal;
    }
  }
  if ((verified && lag_records_ == 0) || changes_ > changes || now() - session.opened > kHealthySessionAge)
    failure_.clear();
  if (session.sync > synced_ && verified && at_goal) {
    STROM_CO_TRY(co_await checkpoint());
    // The status that follows a sync must not give the readiness from before it.
    STROM_CO_TRY(co_await survey());
    synced_ = session.sync;
  } else if (now() >= session.next_checkpoint) {
    STROM_CO_TRY(co_await checkpoint());
  }
  co_return Status();
}

Task<Status> Feed::acknowledge() {
  // Of a bucket that is behind, the target has what the source had at the last batch's commit time.
  int64_t arrived_ms = has_pending_partitions() || needs_copy() ? 0 : worker_.wall_ms();
  for (auto& [name, partition] : session_->partitions) {
    if (partition.dirty) STROM_CO_TRY(co_await partition.writer->flush(worker_.deadline()));
    const auto known = state_.partitions.find(name);
    for (size_t i = 0; known != state_.partitions.end() && i < partition.buckets.size(); ++i) {
      const BucketState& bucket = known->second.buckets[i];
      partition.buckets[i].acknowledged = bucket.needs_copy ? 0 : bucket.next;
      if (bucket.next < partition.source.offsets[i].end.value)
        arrived_ms = std::min(arrived_ms, bucket.seen_time);
    }
  }
  arrived_ms_ = std::max(arrived_ms_, arrived_ms);
  lag_records_ = records_behind(true);
  co_return Status();
}

// Has the target fsynced, and hands the state to the next store. It closes the writers of idle partitions.
Task<Status> Feed::checkpoint() {
  std::vector<Partition*> dirty;
  for (auto& [name, partition] : session_->partitions) {
    if (partition.dirty) dirty.push_back(&partition);
    if (!partition.dirty) co_await close_writer(partition);
  }
  const auto fsync = [this](Partition* partition) {
    return partition->writer->checkpoint(worker_.deadline());
  };
  auto positions = co_await async::for_each(worker_.loop(), dirty, kCheckpointsAtOnce, fsync);
  for (size_t i = 0; i < dirty.size(); ++i) {
    state_.partitions.at(dirty[i]->source.name()).positions =
        STROM_CO_TRY(std::move(positions[i])).to_compact_text();
    dirty[i]->dirty = false;
  }
  context_.checkpoints.put(name_, state_);
  session_->copied = false;
  session_->next_checkpoint = now() + worker_.options().get(option::kIngestCheckpointInterval);
  co_return Status();
}

Task<Status> Feed::store() {
  if (session_) STROM_CO_TRY(co_await checkpoint());
  context_.checkpoints.put(name_, state_);
  co_return co_await context_.checkpoints.store();
}

// Keeps the session's progress if the target confirms it, and otherwise returns to the last checkpoint.
Task<void> Feed::end_session() {
  if (session_) {
    if (session_->copy) co_await session_->copy->rows->close();
    session_->copy.reset();
    co_await stop_following();
    if (const Status kept = co_await checkpoint(); !kept.ok()) {
      TableState earlier = context_.checkpoints.states().at(name_);
      earlier.broken = state_.broken;
      for (auto& [name, partition] : earlier.partitions) {
        const auto later = state_.partitions.find(name);
        if (later == state_.partitions.end() || later->second.id != partition.id) continue;
        for (size_t i = 0; i < std::min(partition.buckets.size(), later->second.buckets.size()); ++i) {
          partition.buckets[i].seen = later->second.buckets[i].seen;
          partition.buckets[i].seen_time = later->second.buckets[i].seen_time;
        }
      }
      state_ = std::move(earlier);
    }
    for (auto& [name, partition] : session_->partitions) co_await close_writer(partition);
    session_.reset();
  }
  context_.copies.leave(this);
  context_.checkpoints.put(name_, state_);
  if (!state_.broken.empty()) (void)co_await context_.checkpoints.store();
}

}  // namespace strom::ingest::cluster
