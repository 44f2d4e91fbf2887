// What a Replica does for its followers while it leads: hands out its log, and moves the watermark by what
// they have.

#include "base/contains.h"
#include "base/logging.h"
#include "replica/matched_epoch.h"
#include "replica/replica.h"
#include "replica/wal_port.h"

namespace strom::replica {

using async::Task;
using model::Offset;

void Replica::begin_term() {
  match_.reset();
  watermark_epoch_ = record_matched_epoch(*this);
  leader_start_ = log_->end_offset();
  catch_up_by_ = loop_.now() + kCatchUpTime;
  epochs_.begin({state_.leader_epoch, leader_start_}, state_.loss_epoch);
  STROM_CHECK(high_watermark_ <= leader_start_,
              "INV-1: bucket {} leads with high watermark {} past its end {}", bucket(), high_watermark_,
              leader_start_);
  log_info("replica", "became leader bucket={} table={} epoch={} start={} end={}", bucket(), path_,
           state_.leader_epoch, log_->start_offset(), leader_start_);
}

// Whether all that the log has is certain in this role: nobody else has to confirm it.
bool Replica::decides_alone(const model::LeaderAndIsr& role) const {
  return role.isr.size() == 1 && role.isr.front() == config_.server && config_.in_sync.min_in_sync <= 1 &&
         role.eligible.empty();
}

void Replica::advance_high_watermark() {
  const std::optional<Offset> common = durability_->durable_end();
  if (!common || *common <= high_watermark_) return;
  const Offset end = apply_until(*common);
  if (end <= high_watermark_) return;
  STROM_CHECK(end <= *common && end <= log_->end_offset(),
              "INV-2: bucket {} would commit offset {}, but its ISR has only {} and its log ends at {}",
              bucket(), end, *common, log_->end_offset());
  high_watermark_ = end;
  wake();
}

void Replica::wake_followers() {
  for (Watcher& watcher : watchers_) {
    if (watcher.reader == Reader::kFollower) watcher.changed();
  }
  std::erase_if(watchers_, [](const Watcher& watcher) { return watcher.reader == Reader::kFollower; });
  follower_sessions_.notify();
}

// A follower that has left the ISR asks to return with each fetch, so its session must read the bucket again.
void Replica::adopt_isr(const model::LeaderAndIsr& state) {
  state_ = state;
  follower_sessions_.notify();
}

bool Replica::is_settled(const CopyRequest& request) const {
  return request.from == log_->end_offset() && high_watermark_ == request.from && state_.eligible.empty() &&
         contains(state_.isr, request.follower.server);
}

Status Replica::hear(const CopyRequest& request) {
  const Follower& follower = request.follower;
  if (!follower.epoch || follower.incarnation == model::kNoIncarnation) return {};
  if (!contains(replicas_, follower.server)) {
    return make_error(ErrorCode::kNotLeaderOrFollower, "server {} has no replica of bucket {}",
                      follower.server, bucket());
  }
  return durability_->hear(
      {follower.server, follower.incarnation, *follower.epoch, request.from, request.subscription});
}

Task<Result<CopyAnswer>> Replica::copy(CopyRequest request) {
  auto self = shared_from_this();
  // The response has the high watermark that this fetch itself moves, and the session hears of later changes.
  if (request.subscription != nullptr) Subscribers::disarm(*request.subscription);
  const Status heard = is_leader() ? hear(request) : Status(not_leader());
  if (request.subscription != nullptr && !closed_) follower_sessions_.arm(request.subscription);
  if (!heard.ok()) co_return heard.error();
  const model::LeaderEpoch epoch = leader_epoch();
  CopyAnswer answer{.leader = {log_->start_offset(), log_->end_offset(), leader_start_},
                    .high_watermark = high_watermark_,
                    .min_retain = min_retain_,
                    .is_settled = is_settled(request)};
  answer.is_news = durability_->tell(request.follower.server);
  if (request.from < answer.leader.start) {
    auto writers = STROM_CO_TRY(co_await log_->writers_at_start());
    answer.leader.start = writers.offset;
    answer.writers = std::move(writers.json);
  }
  answer.refused = request.from < answer.leader.start || request.from > answer.leader.end;
  if (answer.refused || request.from == answer.leader.end) co_return answer;
  if (request.max_bytes == 0 && request.largest_batch == 0) co_return answer;
  log::ReadRequest wanted{.from = request.from,
                          .upper_bound = answer.leader.end,
                          .max_bytes = request.max_bytes,
                          .at_least_one_batch = request.largest_batch > 0,
                          .largest_batch = request.largest_batch};
  if (request.accepts_file_ranges) wanted.file_range = log::FileRangeTerms{.stable_end = high_watermark_};
  auto read = STROM_CO_TRY(co_await log_->read(std::move(wanted)));
  // A log that was cut since is that of another leader.
  if (!is_leader() || leader_epoch() != epoch) co_return not_leader();
  config_.metrics->bytes_out.add(static_cast<int64_t>(read.records.size() + read.range.size));
  answer.records = std::move(read.records);
  answer.range = std::move(read.range);
  answer.too_large = read.too_large;
  co_return answer;
}

Task<Status> Replica::wait_until_committed(Offset end, async::Instant deadline) {
  while (high_watermark_ < end || durability_->holds_commits()) {
    STROM_CO_TRY(check_leads());
    if (co_await moved_.wait(async::Deadline{deadline}) == async::WaitResult::kTimeout) {
      WalLoad* const wal = durability_->wal_load();
      co_return make_error(ErrorCode::kRequestTimeOut,
                           "bucket {}: timed out waiting for {}{}; the batch is in the leader's log, "
                           "the high watermark is {}, the batch ends at {}",
                           bucket(), durability_->awaited(), wal != nullptr ? wal->failure_note() : "",
                           high_watermark_, end);
    }
  }
  co_return Status();
}

}  // namespace strom::replica
