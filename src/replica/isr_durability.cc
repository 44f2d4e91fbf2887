// How a leading Replica gets other in-sync replicas: it asks the coordinator, and counts on nothing before
// the answer.
#include <algorithm>

#include "async/backoff.h"
#include "base/contains.h"
#include "base/logging.h"
#include "replica/replica.h"

namespace strom::replica {

using async::Task;

namespace {

constexpr async::Duration kIsrAnswerTime = std::chrono::seconds(10);
constexpr async::RetryPolicy kPauses{.first = std::chrono::milliseconds(100),
                                     .longest = std::chrono::seconds(2)};

// The coordinator takes another for the leader, or knows the bucket otherwise. It will say so.
bool means_new_order(ErrorCode code) {
  return code == ErrorCode::kFencedLeaderEpoch || code == ErrorCode::kUnknownTableOrBucket;
}

}  // namespace

void Replica::review_in_sync() {
  if (!is_leader() || awaits_order_ || isr_epoch_ == leader_epoch()) return;
  if (!followers_->change(replicas_, state_, high_watermark_, loop_.now())) return;
  isr_epoch_ = leader_epoch();
  scope_.spawn(change_in_sync());
}

// One for each epoch at most.
Task<void> Replica::change_in_sync() {
  const model::LeaderEpoch epoch = leader_epoch();
  const auto leads = [&] { return is_leader() && leader_epoch() == epoch && !awaits_order_; };
  async::Backoff backoff(kPauses);
  std::optional<model::IsrChange> change;
  // Such a request changes nothing any more, whatever became of its answer.
  const auto is_over = [&] {
    const auto is_gone = [&](const auto& member) { return !contains(replicas_, member.server); };
    return change->bucket_epoch != state_.bucket_epoch || std::ranges::any_of(change->isr, is_gone);
  };
  while (leads()) {
    if (!change || is_over()) change = next_isr_change();
    if (!change) {
      advance_high_watermark();  // who was asked for counts no more
      break;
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
        advance_high_watermark();
      }
      log_debug("replica", "ISR update failed bucket={} reason={}", bucket(), answer.error().message);
    }
    co_await async::sleep_for(loop_, backoff.next(config_.states->runtime.random()), &scope_.stop_source());
  }
  if (isr_epoch_ == epoch) isr_epoch_ = model::LeaderEpoch(-1);
}

std::optional<model::IsrChange> Replica::next_isr_change() {
  followers_->settle();
  auto isr = followers_->change(replicas_, state_, high_watermark_, loop_.now());
  if (!isr) return std::nullopt;
  followers_->ask(*isr);
  return model::IsrChange{.bucket = bucket(),
                          .leader_epoch = state_.leader_epoch,
                          .bucket_epoch = state_.bucket_epoch,
                          .coordinator_epoch = state_.coordinator_epoch,
                          .isr = *std::move(isr),
                          .standby_replicas = state_.standby_replicas};
}

void Replica::take_in_sync(const model::LeaderAndIsr& state) {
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
  log_info("replica", "ISR updated bucket={} table={} before=[{}] now=[{}] eligible=[{}]", bucket(), path_,
           fmt::join(state_.isr, ","), fmt::join(state.isr, ","), fmt::join(state.eligible, ","));
  state_ = state;
  advance_high_watermark();
}

}  // namespace strom::replica
