#include "replica/isr_durability.h"

#include <algorithm>

#include "async/backoff.h"
#include "base/contains.h"
#include "base/logging.h"
#include "replica/inventory.h"

namespace strom::replica {

using async::Task;

namespace {

constexpr async::Duration kIsrAnswerTime = std::chrono::seconds(10);
constexpr async::Duration kSilentFollowerPoll = std::chrono::seconds(1);
constexpr async::RetryPolicy kPauses{.first = std::chrono::milliseconds(100),
                                     .longest = std::chrono::seconds(2)};
constexpr async::RetryPolicy kCountPolls{.first = std::chrono::milliseconds(2),
                                         .longest = std::chrono::milliseconds(200)};

// The coordinator takes another for the leader, or knows the bucket otherwise. It will say so.
bool means_new_order(ErrorCode code) {
  return code == ErrorCode::kFencedLeaderEpoch || code == ErrorCode::kUnknownTableOrBucket;
}

}  // namespace

Task<Status> IsrDurability::prepare_term(const model::LeaderAndIsr& role, async::StopSource& /*stop*/) {
  STROM_CO_TRY(co_await replica_.recover_from_remote_log(role));
  co_return co_await replica_.skip_deleted_offsets();
}

Task<Result<model::Offset>> IsrDurability::find_loss(const model::LeaderAndIsr& role) {
  return replica_.transactions().recovery().record_loss(role);
}

void IsrDurability::lead(bool new_term) {
  awaits_order_ = false;
  count_isr(new_term);
  if (!new_term) return followers_->keep_only(replica_.replicas());
  followers_.emplace(Followers::Term{.leader = {config_.server, config_.incarnation},
                                     .epoch = state_.leader_epoch,
                                     .start = replica_.leader_start(),
                                     .began = now()},
                     config_.in_sync);
}

void IsrDurability::stop_leading() {
  followers_.reset();
  last_state_ = state_;
}

// Older metadata could elect a replica that this ISR lacks. After a crash, only the saved count shows that
// the rows which are committed from now on must not be deleted to match it.
void IsrDurability::count_isr(bool new_term) {
  const model::LeaderAndIsr before = std::exchange(last_state_, state_);
  const auto has_left = [this](model::ServerId server) { return !contains(state_.isr, server); };
  const bool may_have_shrunk =
      state_.bucket_epoch > before.bucket_epoch.next() || std::ranges::any_of(before.isr, has_left);
  const bool begins_incomplete = new_term && state_.isr.size() < replica_.replicas().size();
  if (config_.inventory == nullptr || !(may_have_shrunk || begins_incomplete)) return;
  const int64_t count = config_.inventory->count_isr_change();
  if (config_.inventory->has_saved(replica_.log().directory().path(), count) && !holds_commits()) return;
  if (std::exchange(awaited_count_, count) == 0) scope_.spawn(await_count());
}

Task<void> IsrDurability::await_count() {
  async::Backoff backoff(kCountPolls);
  do {
    co_await async::sleep_for(replica_.loop(), backoff.next(config_.states->runtime.random()),
                              &scope_.stop_source());
    if (scope_.stopping()) co_return;
  } while (!config_.inventory->has_saved(replica_.log().directory().path(), awaited_count_));
  awaited_count_ = 0;
  if (replica_.is_leader()) replica_.advance_high_watermark();
  replica_.wake();
}

Status IsrDurability::admit(Acks acks) const {
  if (acks != Acks::kAll || state_.isr.size() >= min_in_sync()) return {};
  return make_error(ErrorCode::kNotEnoughReplicas,
                    "bucket {} has {} in-sync replicas, fewer than the {} that {} requires",
                    replica_.bucket(), state_.isr.size(), min_in_sync(),
                    min_in_sync() > config_.in_sync.min_in_sync ? "the topic's min.insync.replicas"
                                                                : "log.replica.min-in-sync-replicas-number");
}

size_t IsrDurability::min_in_sync() const {
  const auto of_topic = static_cast<size_t>(replica_.table().options.topic.min_in_sync);
  return std::max(config_.in_sync.min_in_sync, std::min(of_topic, replica_.replicas().size()));
}

void IsrDurability::note_append() {
  followers_->note_append();
  replica_.wake_followers();
  replica_.advance_high_watermark();
}

std::optional<model::Offset> IsrDurability::durable_end() const {
  if (holds_commits()) return std::nullopt;
  return followers_->common_end(state_, replica_.log().end_offset());
}

Task<Error> IsrDurability::refusal(Error error) const {
  if (!blames_client(error) || (replica_.is_leader() && followers_->is_followed(state_, now())))
    co_return error;
  co_return may_be_deposed(replica_.bucket(), error);
}

Status IsrDurability::hear(const Followers::Claim& claim) {
  STROM_TRY(followers_->hear(claim, replica_.log().end_offset(), now()));
  replica_.advance_high_watermark();
  if (!contains(state_.isr, claim.server) || !state_.eligible.empty()) review_in_sync();
  return {};
}

bool IsrDurability::can_serve_reads(model::ServerId follower) const {
  return contains(state_.isr, follower) &&
         followers_->is_active_at(follower, replica_.high_watermark(), now());
}

void IsrDurability::review_in_sync() {
  if (!replica_.is_leader() || awaits_order_ || isr_epoch_ == state_.leader_epoch) return;
  if (!followers_->change(replica_.replicas(), state_, replica_.transactions().recovery().isr_floor(), now()))
    return;
  isr_epoch_ = state_.leader_epoch;
  scope_.spawn(change_in_sync());
}

// One for each epoch at most.
Task<void> IsrDurability::change_in_sync() {
  const model::LeaderEpoch epoch = state_.leader_epoch;
  const auto leads = [&] { return replica_.is_leader() && state_.leader_epoch == epoch && !awaits_order_; };
  async::Backoff backoff(kPauses);
  std::optional<model::IsrChange> change;
  // Such a request changes nothing any more, whatever became of its answer.
  const auto is_over = [&] {
    const auto is_gone = [&](const auto& member) { return !contains(replica_.replicas(), member.server); };
    return change->bucket_epoch != state_.bucket_epoch || std::ranges::any_of(change->isr, is_gone);
  };
  // A crashed follower has every row of a quiet bucket until it is late, and would be proposed for that long.
  const auto adds_only_silent = [&] {
    const auto is_member = [&](const auto& one) { return contains(state_.isr, one.server); };
    const auto is_news = [&](const auto& one) {
      return !is_member(one) && followers_->is_active_at(one.server, model::Offset(0), now());
    };
    return state_.eligible.empty() &&
           std::ranges::count_if(change->isr, is_member) == std::ssize(state_.isr) &&
           std::ranges::none_of(change->isr, is_news);
  };
  while (leads()) {
    const bool is_new = !change || is_over();
    if (is_new) change = next_isr_change();
    if (!change) {
      replica_.advance_high_watermark();  // who was asked for counts no more
      break;
    }
    if (is_new && adds_only_silent()) {
      change.reset();
      followers_->settle();
      replica_.advance_high_watermark();
      // All buckets of the shard look again at the same moment, so that they share one wake-up.
      const async::Instant tick{(now().ns / kSilentFollowerPoll.count() + 1) * kSilentFollowerPoll.count()};
      co_await async::sleep_until(replica_.loop(), async::Deadline{tick, &scope_.stop_source()});
      continue;
    }
    const auto answer = co_await config_.isr->change_isr(*change, scope_.deadline_after(kIsrAnswerTime));
    if (!leads()) break;
    if (answer.ok()) {
      const auto before = std::pair(state_.isr, state_.eligible);
      change.reset();
      take_in_sync(*answer);
      // What did not help is not asked for at once again: the coordinator's minimum may be another.
      if (before != std::pair(state_.isr, state_.eligible)) continue;
    } else {
      config_.metrics->failed_isr_updates.add();
      const bool is_current = change->bucket_epoch == state_.bucket_epoch;
      awaits_order_ = is_current && means_new_order(answer.code());  // D-25
      if (answer.code() == ErrorCode::kIneligibleReplica) {          // it was not made
        change.reset();
        followers_->settle();
        replica_.advance_high_watermark();
      }
      log_debug("replica", "ISR update failed bucket={} reason={}", replica_.bucket(),
                answer.error().message);
    }
    co_await async::sleep_for(replica_.loop(), backoff.next(config_.states->runtime.random()),
                              &scope_.stop_source());
  }
  if (isr_epoch_ == epoch) isr_epoch_ = model::LeaderEpoch(-1);
}

std::optional<model::IsrChange> IsrDurability::next_isr_change() {
  followers_->settle();
  auto isr =
      followers_->change(replica_.replicas(), state_, replica_.transactions().recovery().isr_floor(), now());
  if (!isr) return std::nullopt;
  followers_->ask(*isr);
  return model::IsrChange{.bucket = replica_.bucket(),
                          .leader_epoch = state_.leader_epoch,
                          .bucket_epoch = state_.bucket_epoch,
                          .coordinator_epoch = state_.coordinator_epoch,
                          .isr = *std::move(isr),
                          .standby_replicas = state_.standby_replicas};
}

void IsrDurability::take_in_sync(const model::LeaderAndIsr& state) {
  if (state.leader != config_.server || state.leader_epoch != state_.leader_epoch) {
    awaits_order_ = true;
    return;
  }
  followers_->settle();
  if (state.bucket_epoch <= state_.bucket_epoch) return;  // an order was quicker
  const auto is_member = [](const auto& isr) {
    return [&isr](auto server) { return contains(isr, server); };
  };
  if (!std::ranges::all_of(state.isr, is_member(state_.isr))) config_.metrics->isr_expands.add();
  if (!std::ranges::all_of(state_.isr, is_member(state.isr))) config_.metrics->isr_shrinks.add();
  log_info("replica", "ISR updated bucket={} table={} before=[{}] now=[{}] eligible=[{}]", replica_.bucket(),
           replica_.path(), fmt::join(state_.isr, ","), fmt::join(state.isr, ","),
           fmt::join(state.eligible, ","));
  replica_.adopt_isr(state);
  count_isr(false);
  replica_.advance_high_watermark();
}

}  // namespace strom::replica
