#include "replica/leader_poll.h"

#include <algorithm>

#include "async/join.h"
#include "base/logging.h"
#include "rpc/typed.h"

namespace strom::replica {

using async::Task;
using model::TableBucket;
using rpc::FetchLogRequest;
using rpc::FetchLogResponse;

namespace {

constexpr async::Duration kFirstPause = std::chrono::milliseconds(50);
// A leader that has not answered so long after the end of its wait is asked again.
constexpr async::Duration kAnswerTime = std::chrono::seconds(10);
constexpr async::Duration kHoldCheckInterval = std::chrono::seconds(1);
// Elections pass sooner; what lasts longer is worth a line.
constexpr int kQuietAttempts = 6;
// Each shard has its own connection to a leader, so one ID serves all. A full request replaces the session.
constexpr int64_t kFollowerSessionId = 1;

Result<CopyAnswer> copy_answer(FetchLogResponse::Bucket& bucket) {
  const bool refused = bucket.error && bucket.error->code == ErrorCode::kLogOffsetOutOfRange;
  if (bucket.error && !refused) return *std::move(bucket.error);
  if (!bucket.log_start_offset || !bucket.leader_end || !bucket.leader_start || !bucket.high_watermark) {
    return make_error(ErrorCode::kUnsupportedVersion,
                      "the leader did not return its log start and end offsets: it is not a Strom server");
  }
  CopyAnswer answer{.leader = {*bucket.log_start_offset, *bucket.leader_end, *bucket.leader_start},
                    .high_watermark = *bucket.high_watermark,
                    .refused = refused,
                    .min_retain = bucket.min_retain_offset.value_or(model::Offset(0))};
  if (bucket.records) answer.records = bucket.records->flatten();
  if (bucket.writer_snapshot) answer.writers = to_string(bucket.writer_snapshot->view());
  return answer;
}

std::set<TableBucket> named_buckets(const FetchLogRequest& request) {
  std::set<TableBucket> named;
  for (const auto& table : request.tables) {
    for (const auto& bucket : table.buckets)
      named.insert(named.end(), TableBucket{table.table, bucket.partition, bucket.bucket});
  }
  return named;
}

// INV-3: a response is of use only to a replica that still stands where it asked.
bool still_asks_for(const Replica& replica, const NextCopy& asked) {
  const std::optional<NextCopy> next = replica.next_copy();
  return next && next->leader == asked.leader && next->epoch == asked.epoch && next->from == asked.from;
}

}  // namespace

LeaderPoll::LeaderPoll(Fetcher& fetcher, model::ServerId leader)
    : fetcher_(fetcher),
      loop_(fetcher.loop_),
      leader_(leader),
      session_(kFollowerSessionId),
      backoff_(new_backoff()),
      woken_(fetcher.loop_) {}

async::Backoff LeaderPoll::new_backoff() const {
  const async::Duration longest = fetcher_.config_.longest_pause;
  return async::Backoff({.first = std::min(kFirstPause, longest), .longest = longest});
}

void LeaderPoll::add(const std::shared_ptr<Replica>& replica) {
  const TableBucket bucket = replica->bucket();
  copies_.insert_or_assign(bucket, Copy{replica, new_backoff()});
  replica->on_copy_end([weak = weak_from_this(), bucket] {
    if (const auto self = weak.lock()) self->note_change(bucket);
  });
  has_new_ = true;
  note_change(bucket);
}

void LeaderPoll::note_change(const TableBucket& bucket) {
  changed_.insert(bucket);
  woken_.notify_all();
}

void LeaderPoll::ask_now() {
  if (!has_new_) return;
  not_before_ = {};
  interrupt();
  woken_.notify_all();
}

void LeaderPoll::interrupt() {
  if (poll_) poll_->request_stop();
}

Task<void> LeaderPoll::run() {
  async::TaskScope& scope = fetcher_.scope_;
  while (!scope.stopping()) {
    const async::Instant next_review = review_changes();
    if (!is_followed()) response_due_.reset();
    if (asked_.empty()) {
      // The leader gets no request that would tell it of the last buckets that have left.
      session_.reset();
      (void)co_await woken_.wait({next_review, &scope.stop_source()});
    } else if (not_before_ > loop_.now()) {
      (void)co_await woken_.wait({std::min(next_review, not_before_), &scope.stop_source()});
    } else {
      co_await poll(next_review);
    }
  }
}

// Brings the session up to date. Returns when the first of the buckets that pause must be reviewed.
async::Instant LeaderPoll::review_changes() {
  const async::Instant now = loop_.now();
  for (; !paused_.empty() && paused_.begin()->first <= now; paused_.erase(paused_.begin()))
    changed_.insert(paused_.begin()->second);
  // Nothing announces that a hold begins or ends. Holds exist only while a disk is full.
  if ((fetcher_.is_held_ || !held_.empty()) && now >= check_holds_at_) {
    for (const auto& [bucket, copy] : copies_) changed_.insert(bucket);
    check_holds_at_ = now + kHoldCheckInterval;
  }
  fetcher_.config_.bucket_visits.add(static_cast<double>(changed_.size()));
  for (const TableBucket& bucket : std::exchange(changed_, {})) review(bucket);
  return std::min(paused_.empty() ? async::Instant::never() : paused_.begin()->first,
                  held_.empty() ? async::Instant::never() : check_holds_at_);
}

void LeaderPoll::review(const TableBucket& bucket) {
  held_.erase(bucket);
  const auto found = copies_.find(bucket);
  const auto replica = found == copies_.end() ? nullptr : found->second.replica.lock();
  const auto next = replica == nullptr ? std::nullopt : replica->next_copy();
  if (!next || next->leader != leader_) {
    copies_.erase(bucket);
    return leave_session(bucket);
  }
  Copy& copy = found->second;
  const bool is_held = fetcher_.is_held_ && fetcher_.is_held_(*replica);
  if (is_held || copy.not_before > loop_.now()) {
    if (is_held) {
      held_.insert(bucket);
    } else {
      paused_.emplace(copy.not_before, bucket);
    }
    replica->confirm_with(nullptr);
    return leave_session(bucket);
  }
  asked_.insert_or_assign(bucket, Asked{replica, *next});
  session_.want(bucket.table,
                {.partition = bucket.partition,
                 .bucket = bucket.bucket,
                 .fetch_offset = next->from,
                 .max_fetch_bytes = fetcher_.config_.max_bucket_bytes,
                 .leader_epoch = next->epoch},
                std::exchange(copy.is_new, false) || next->is_matching);
}

void LeaderPoll::leave_session(const TableBucket& bucket) {
  asked_.erase(bucket);
  session_.drop(bucket);
}

Task<void> LeaderPoll::poll(async::Instant next_review) {
  const Fetcher::Config& config = fetcher_.config_;
  // The response comes in time for those that pause.
  const auto wait =
      std::chrono::ceil<Millis>(std::min(async::Duration(config.max_wait), next_review - loop_.now()));
  FetchLogRequest request{.follower = config.server,
                          .max_bytes = config.max_bytes,
                          .max_wait = wait,
                          .min_bytes = config.min_bytes,
                          .follower_incarnation = config.incarnation};
  session_.fill(request);
  if (!request.session.is_incremental) confirmed_ = std::make_shared<async::Instant>();
  std::set<TableBucket> named = named_buckets(request);
  config.bucket_visits.add(static_cast<double>(named.size()));
  has_new_ = false;
  async::StopSource& stop = poll_.emplace();
  const async::Instant due = loop_.now() + async::Duration(wait);
  if (!response_due_) response_due_ = due;
  auto response =
      co_await rpc::call_as<FetchLogResponse>(fetcher_.peers_.tablet_server(leader_), rpc::ApiKey::kFetchLog,
                                              std::move(request), {due + kAnswerTime, &stop});
  const bool interrupted = stop.stop_requested();
  poll_.reset();
  if (response.ok() || (interrupted && loop_.now() < response_due_)) response_due_.reset();
  if (!response.ok()) {
    if (!interrupted) pause(response.error());
    co_return;
  }
  backoff_.reset();
  if (!session_.accept(*response)) co_return;
  const async::Instant received = loop_.now();
  co_await take(std::move(*response), std::move(named));
  *confirmed_ = received;
}

Task<void> LeaderPoll::take(FetchLogResponse response, std::set<TableBucket> named) {
  std::vector<std::shared_ptr<Replica>> replicas;
  std::vector<Task<Status>> tasks;
  std::set<TableBucket> received;
  for (auto& table : response.tables) {
    for (auto& bucket : table.buckets) {
      const TableBucket key{table.table, bucket.partition, bucket.bucket};
      const auto asked = asked_.find(key);
      if (asked == asked_.end() || !received.insert(key).second) continue;
      named.erase(key);
      auto replica = asked->second.replica.lock();
      // Whatever has moved the replica has also put it up for review.
      if (replica == nullptr || !still_asks_for(*replica, asked->second.copy)) continue;
      auto answer = copy_answer(bucket);
      if (!answer.ok()) {
        pause(key, answer.error());
        continue;
      }
      tasks.push_back(replica->follow(asked->second.copy.epoch, std::move(*answer)));
      replicas.push_back(std::move(replica));
    }
  }
  for (const TableBucket& bucket : named) {
    pause(bucket,
          make_error(ErrorCode::kUnknownServerError, "the bucket is missing from the leader's response"));
  }
  fetcher_.config_.bucket_visits.add(static_cast<double>(received.size()));
  changed_.merge(received);
  const auto results = co_await async::when_all(loop_, std::move(tasks));
  for (size_t i = 0; i < results.size(); ++i) note_outcome(replicas[i], results[i]);
}

void LeaderPoll::note_outcome(const std::shared_ptr<Replica>& replica, const Status& outcome) {
  const auto copy = copies_.find(replica->bucket());
  if (copy == copies_.end() || copy->second.replica.lock() != replica) return;
  if (outcome.ok()) {
    copy->second.backoff.reset();
    replica->confirm_with(confirmed_);
  } else if (outcome.code() == ErrorCode::kLogStorage) {
    copies_.erase(copy);
    fetcher_.failed_(replica, outcome.error());
  } else {
    pause(copy->first, outcome.error());
  }
}

void LeaderPoll::pause(const TableBucket& bucket, const Error& reason) {
  const auto found = copies_.find(bucket);
  if (found == copies_.end()) return;
  Copy& copy = found->second;
  copy.not_before = loop_.now() + copy.backoff.next(fetcher_.runtime_.random());
  copy.is_new = true;  // The pause may be over before the bucket has left the session.
  changed_.insert(bucket);
  if (const auto replica = copy.replica.lock()) replica->confirm_with(nullptr);
  if (copy.backoff.attempts() != kQuietAttempts) return;
  log_warn("replica", "replica fetch failed, retrying bucket={} leader={} reason={}", bucket, leader_,
           reason.message);
}

void LeaderPoll::pause(const Error& reason) {
  not_before_ = loop_.now() + backoff_.next(fetcher_.runtime_.random());
  if (backoff_.attempts() != kQuietAttempts) return;
  log_warn("replica", "fetch request to leader failed, retrying server={} buckets={} reason={}", leader_,
           copies_.size(), reason.message);
}

}  // namespace strom::replica
