// What a Replica does with its log while it follows: makes it the same as its leader's, and keeps it so.
#include <algorithm>

#include "base/logging.h"
#include "log/discard.h"
#include "replica/inventory.h"
#include "replica/matched_epoch.h"
#include "replica/replica.h"

namespace strom::replica {

using async::Task;
using model::Offset;
using Kind = MatchStep::Kind;

namespace {

void log_truncation(Replica& replica, const MatchStep& step) {
  log_warn("replica", "truncating log to match the leader bucket={} table={} leader={} {}={} end={}",
           replica.bucket(), replica.path(), replica.state().leader,
           step.kind == Kind::kStartAnew ? "starts_anew_at" : "from", step.at, replica.log().end_offset());
}

// Whether the step discards rows that the log had when a rollback of the metadata was detected.
bool cuts_doubtful_rows(Replica& replica, const MatchStep& step, const Inventory* inventory) {
  const auto record = inventory != nullptr ? inventory->find(replica.bucket()) : std::nullopt;
  return record && (step.kind == Kind::kCut ? step.at : replica.log().start_offset()) < record->doubtful_end;
}

// A follower's high watermark lags, so after a loss the rows past it may have been acknowledged too.
Task<Status> discard_for_leader(Replica& replica, MatchStep step, std::string writers,
                                const Inventory* inventory) {
  const auto record = inventory != nullptr ? inventory->find(replica.bucket()) : std::nullopt;
  const bool is_trusted = replica.trusts_watermark();
  const bool has_missed_loss =
      !is_trusted && record.value_or(LogRecord()).served_in < replica.state().loss_epoch;
  const bool is_doubtful = cuts_doubtful_rows(replica, step, inventory);
  log::Evidence evidence{
      .reason = fmt::format(
          "after {}, the log of leader {} {} offset {}; this one ended at {}",
          is_doubtful ? "a start on an old copy of the metadata" : "a loss", replica.state().leader,
          step.kind == Kind::kCut ? "lacks the rows from" : "starts at", step.at, replica.log().end_offset()),
      .proof = has_missed_loss || is_doubtful ? log::Proof::kNone : log::Proof::kUnacknowledged,
      .from = step.at,
      .high_watermark = replica.high_watermark()};
  // After every restart, a follower of a bucket that has ever had a loss may have to copy its log again.
  if (!has_missed_loss && !is_doubtful && step.is_covered) evidence.proof = log::Proof::kStoredElsewhere;
  const log::WithStore store = is_trusted && !is_doubtful ? log::WithStore::kNo : log::WithStore::kYes;
  if (step.kind == Kind::kCut) return log::discard_from(replica.log(), step.at, std::move(evidence), store);
  return log::discard_and_start_at(replica.log(), {step.at, std::move(writers)}, std::move(evidence), store);
}

}  // namespace

// INV-3: up to where the log is that of the leader has to be found out in each epoch, and after each start.
void Replica::begin_to_follow() {
  match_.emplace(own_log(), high_watermark_, trusts_watermark());
  has_all_committed_ = false;
  if (state_.leader == model::kNoServer) return;
  log_info("replica", "became follower bucket={} table={} leader={} epoch={} high_watermark={} end={}",
           bucket(), path_, state_.leader, state_.leader_epoch, high_watermark_, log_->end_offset());
}

bool Replica::trusts_watermark() const { return watermark_epoch_ >= state_.loss_epoch; }

std::optional<NextCopy> Replica::next_copy() const {
  if (closed_ || leads_ || changes_role_ || state_.leader == model::kNoServer) return std::nullopt;
  return NextCopy{state_.leader, state_.leader_epoch, match_ ? match_->next() : log_->end_offset(),
                  match_.has_value()};
}

void Replica::end_copy() {
  confirm_with(nullptr);
  if (auto ended = std::exchange(on_copy_end_, nullptr)) ended();
}

Task<Status> Replica::follow(model::LeaderEpoch epoch, CopyAnswer answer) {
  auto self = shared_from_this();
  confirm_with(nullptr);
  has_all_committed_ = false;
  if (!next_copy() || leader_epoch() != epoch) co_return Status();
  copying_ = true;
  Status taken = co_await take(std::move(answer));
  copying_ = false;
  copied_.notify_all();
  // What ends because the replica is closed, or gets another role, did not fail.
  co_return next_copy() ? std::move(taken) : Status();
}

Task<Status> Replica::take(CopyAnswer answer) {
  STROM_CHECK(!leads_, "INV-4: bucket {} replicates while it leads", bucket());
  epochs_.begin({state_.leader_epoch, answer.leader.epoch_start}, state_.loss_epoch);
  ahead_of_leader_ = trusts_watermark() && answer.leader.end < high_watermark_;
  if (answer.refused && !match_) match_.emplace(own_log(), high_watermark_, trusts_watermark());
  if (match_ && !STROM_CO_TRY(co_await match(answer))) co_return Status();
  STROM_CHECK(!match_, "INV-3: bucket {} appends before its log matches the leader's", bucket());
  if (!answer.records.empty()) {
    config_.metrics->bytes_in.add(static_cast<int64_t>(answer.records.size()));
    const auto appended = co_await log_->append_as_follower(std::move(answer.records));
    if (!appended.ok()) co_return appended.error();
  }
  const Offset certain = std::min(answer.high_watermark, log_->end_offset());
  if (!trusts_watermark()) STROM_CO_TRY(co_await discard_state_above(certain));
  const Offset before = high_watermark_;
  high_watermark_ = trusts_watermark() ? std::max(high_watermark_, certain) : certain;
  if (watermark_epoch_ != leader_epoch()) watermark_epoch_ = record_matched_epoch(*this);
  // A leader of an earlier release may admit this follower before it has ended what the loss left open.
  if (state_.loss_epoch == state_.leader_epoch) log_->set_lost_at(answer.leader.epoch_start);
  if (log_->transactions().is_used()) log_->note_committed(high_watermark_);
  has_all_committed_ = certain == answer.high_watermark;
  if (has_all_committed_) had_all_committed_ = loop_.now();
  if (high_watermark_ != before) wake();
  set_min_retain_offset(answer.min_retain);
  update_standby();
  co_return Status();
}

// True when the log is the leader's, and what is left in the answer follows at its end. False: the leader has
// to be asked for more.
Task<Result<bool>> Replica::match(CopyAnswer& answer) {
  Slice ours;
  bool refused = answer.refused;
  while (next_copy()) {
    const MatchStep step =
        STROM_CO_TRY(refused ? match_->refused(own_log(), answer.leader)
                             : match_->compare(own_log(), answer.leader, ours.view(), answer.records.view()));
    refused = false;
    answer.records = answer.records.sub(step.same_bytes, answer.records.size() - step.same_bytes);
    ours = Slice();
    if (step.kind == Kind::kFetch) break;
    if (step.kind == Kind::kAppend) {
      match_.reset();
      co_return true;
    }
    if (step.kind == Kind::kReadOn) {
      ours = STROM_CO_TRY(co_await log_->read({.from = match_->next(),
                                               .upper_bound = log_->end_offset(),
                                               .max_bytes = answer.records.size(),
                                               .check_crc = true}))
                 .records;
    } else {
      STROM_CO_TRY(co_await cut(step, std::move(answer.writers)));
    }
  }
  co_return false;
}

Task<Status> Replica::cut(MatchStep step, std::string writers) {
  STROM_CO_TRY(config_.check_metadata());
  const bool all = step.kind == Kind::kStartAnew;
  STROM_CHECK(!trusts_watermark() || step.at >= high_watermark_,
              "INV-3: bucket {} would truncate at offset {}, below its high watermark {}", bucket(), step.at,
              high_watermark_);
  // A new replica of a mirrored topic loses nothing by beginning at the start offset.
  if (mirror_.number() == 0 || log_->end_offset() > Offset(0)) log_truncation(*this, step);
  tiers_.invalidate();
  if (!trusts_watermark() || cuts_doubtful_rows(*this, step, config_.inventory))
    STROM_CO_TRY(co_await close_state(false));  // It may hold rows that are gone.
  STROM_CO_TRY(co_await discard_for_leader(*this, step, std::move(writers), config_.inventory));
  high_watermark_ = all ? step.at : std::min(high_watermark_, log_->end_offset());
  transactions_.review();
  co_return Status();
}

}  // namespace strom::replica
