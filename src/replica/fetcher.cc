#include "replica/fetcher.h"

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

}  // namespace

Fetcher::Fetcher(async::Runtime& runtime, async::EventLoop& loop, Peers& peers, Config config,
                 std::function<void(std::shared_ptr<Replica>, Error)> failed)
    : runtime_(runtime),
      loop_(loop),
      peers_(peers),
      config_(config),
      failed_(std::move(failed)),
      scope_(loop) {}

async::Backoff Fetcher::new_backoff() const {
  return async::Backoff(
      {.first = std::min(kFirstPause, config_.longest_pause), .longest = config_.longest_pause});
}

void Fetcher::add(const std::shared_ptr<Replica>& replica) {
  const auto next = replica->next_copy();
  if (!next) return;  // D-33
  auto& leader = leaders_[next->leader];
  if (leader == nullptr) {
    leader = std::make_shared<Leader>(loop_, next->leader, new_backoff());
    scope_.spawn(run(leader));
  }
  leader->copies.insert_or_assign(replica->bucket(), Copy{replica, new_backoff()});
  leader->has_new = true;
  if (!leader->poll) leader->changed.notify_all();
}

void Fetcher::ask_now() {
  for (const auto& [server, leader] : leaders_) {
    if (!leader->has_new) continue;
    leader->not_before = {};
    if (leader->poll) leader->poll->request_stop();
    leader->changed.notify_all();
  }
}

std::map<model::ServerId, std::optional<async::Instant>> Fetcher::silent_since(
    async::Duration patience) const {
  std::map<model::ServerId, std::optional<async::Instant>> leaders;
  for (const auto& [server, leader] : leaders_) {
    const bool is_silent = leader->response_due && loop_.now() - *leader->response_due > patience;
    if (leader->is_followed) leaders[server] = is_silent ? leader->response_due : std::nullopt;
  }
  return leaders;
}

Task<void> Fetcher::stop() {
  scope_.request_stop();
  for (const auto& [server, leader] : leaders_) {
    if (leader->poll) leader->poll->request_stop();
  }
  co_await scope_.stop();
}

Task<void> Fetcher::run(std::shared_ptr<Leader> leader) {
  while (!scope_.stopping()) {
    Round round = next_round(*leader);
    if (round.parts.empty()) {
      (void)co_await leader->changed.wait({round.next, &scope_.stop_source()});
      continue;
    }
    leader->has_new = false;
    async::StopSource& stop = leader->poll.emplace();
    const async::Instant due = loop_.now() + async::Duration(*round.request.max_wait);
    if (!leader->response_due) leader->response_due = due;
    auto response =
        co_await rpc::call_as<FetchLogResponse>(peers_.tablet_server(leader->server), rpc::ApiKey::kFetchLog,
                                                std::move(round.request), {due + kAnswerTime, &stop});
    const bool interrupted = stop.stop_requested();
    leader->poll.reset();
    if (response.ok() || (interrupted && loop_.now() < leader->response_due)) leader->response_due.reset();
    if (response.ok()) {
      leader->backoff.reset();
      co_await take(*leader, std::move(round), std::move(*response));
    } else if (!interrupted) {
      pause(*leader, response.error());
    }
  }
}

Fetcher::Round Fetcher::next_round(Leader& leader) const {
  Round round{.request = {.follower = config_.server,
                          .max_bytes = config_.max_bytes,
                          .min_bytes = config_.min_bytes,
                          .follower_incarnation = config_.incarnation}};
  const async::Instant now = loop_.now();
  leader.is_followed = false;
  std::erase_if(leader.copies, [&](const auto& entry) {
    const auto& [bucket, copy] = entry;
    auto replica = copy.replica.lock();
    const auto next = replica == nullptr ? std::nullopt : replica->next_copy();
    if (!next || next->leader != leader.server) return true;
    if (is_held_ && is_held_(*replica)) {
      round.next = std::min(round.next, now + kHoldCheckInterval);
      return false;
    }
    leader.is_followed = true;
    const async::Instant not_before = std::max(copy.not_before, leader.not_before);
    if (not_before > now) {
      round.next = std::min(round.next, not_before);
      return false;
    }
    ask_for(bucket, *next, round.request);
    round.parts.emplace(bucket, Round::Part{std::move(replica), next->epoch});
    return false;
  });
  if (!leader.is_followed) leader.response_due.reset();
  // The answer comes in time for those that pause.
  const auto wait = std::chrono::ceil<Millis>(std::min(async::Duration(config_.max_wait), round.next - now));
  round.request.max_wait = wait;
  return round;
}

void Fetcher::ask_for(const TableBucket& bucket, const NextCopy& copy, FetchLogRequest& request) const {
  if (request.tables.empty() || request.tables.back().table != bucket.table)
    request.tables.push_back({.table = bucket.table});
  request.tables.back().buckets.push_back({.partition = bucket.partition,
                                           .bucket = bucket.bucket,
                                           .fetch_offset = copy.from,
                                           .max_fetch_bytes = config_.max_bucket_bytes,
                                           .leader_epoch = copy.epoch});
}

Task<void> Fetcher::take(Leader& leader, Round round, FetchLogResponse response) {
  std::vector<std::shared_ptr<Replica>> replicas;
  std::vector<Task<Status>> tasks;
  for (auto& table : response.tables) {
    for (auto& bucket : table.buckets) {
      auto part = round.parts.extract(TableBucket{table.table, bucket.partition, bucket.bucket});
      if (part.empty()) continue;
      auto answer = copy_answer(bucket);
      if (!answer.ok()) {
        pause(leader, part.key(), answer.error());
        continue;
      }
      replicas.push_back(std::move(part.mapped().replica));
      tasks.push_back(replicas.back()->follow(part.mapped().epoch, std::move(*answer)));
    }
  }
  for (const auto& [bucket, part] : round.parts) {
    pause(leader, bucket,
          make_error(ErrorCode::kUnknownServerError, "the bucket is missing from the leader's response"));
  }
  const auto results = co_await async::when_all(loop_, std::move(tasks));
  for (size_t i = 0; i < results.size(); ++i) {
    const auto copy = leader.copies.find(replicas[i]->bucket());
    if (copy == leader.copies.end()) continue;
    if (results[i].ok()) {
      copy->second.backoff.reset();
    } else if (results[i].code() == ErrorCode::kLogStorage) {
      leader.copies.erase(copy);
      failed_(replicas[i], results[i].error());
    } else {
      pause(leader, copy->first, results[i].error());
    }
  }
}

void Fetcher::pause(Leader& leader, const TableBucket& bucket, const Error& reason) {
  const auto found = leader.copies.find(bucket);
  if (found == leader.copies.end()) return;
  Copy& copy = found->second;
  copy.not_before = loop_.now() + copy.backoff.next(runtime_.random());
  if (copy.backoff.attempts() != kQuietAttempts) return;
  log_warn("replica", "replica fetch failed, retrying bucket={} leader={} reason={}", bucket, leader.server,
           reason.message);
}

void Fetcher::pause(Leader& leader, const Error& reason) {
  leader.not_before = loop_.now() + leader.backoff.next(runtime_.random());
  if (leader.backoff.attempts() != kQuietAttempts) return;
  log_warn("replica", "fetch request to leader failed, retrying server={} buckets={} reason={}",
           leader.server, leader.copies.size(), reason.message);
}

}  // namespace strom::replica
