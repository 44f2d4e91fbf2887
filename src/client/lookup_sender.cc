#include "client/lookup_sender.h"

#include <algorithm>
#include <span>

namespace strom::client {

using async::Task;

namespace {

void settle(const LookupSender::Question& question, Result<std::vector<Slice>> values) {
  LookupRound& round = *question.round;
  if (values.ok()) {
    round.values[question.index] = *std::move(values);
  } else {
    round.failure = std::move(values).error();
  }
  if (--round.open == 0) round.answered.notify_all();
}

// Gives questions about one bucket what the server said of it.
void settle_bucket(std::span<const LookupSender::Question> questions,
                   Result<std::vector<LookupSender::BucketValues>>& answers) {
  const model::TableBucket& bucket = questions.front().bucket;
  Result<std::vector<std::vector<Slice>>> values =
      make_error(ErrorCode::kNetwork, "the response is missing bucket {}", bucket);
  if (!answers.ok()) values = answers.error();
  for (size_t i = 0; answers.ok() && i < answers->size(); ++i) {
    LookupSender::BucketValues& answer = (*answers)[i];
    if (answer.bucket != bucket.bucket || answer.partition != bucket.partition) continue;
    if (answer.original_partition != questions.front().original_partition) continue;
    if (answer.error) {
      values = *answer.error;
    } else {
      values = std::move(answer.values);
    }
  }
  if (values.ok() && values->size() != questions.size()) {
    values = make_error(ErrorCode::kNetwork, "requested {} keys of bucket {}, but the response has {}",
                        questions.size(), bucket, values->size());
  }
  for (size_t i = 0; i < questions.size(); ++i) {
    settle(questions[i], values.ok() ? Result<std::vector<Slice>>(std::move((*values)[i])) : values.error());
  }
}

}  // namespace

LookupSender::LookupSender(Connection& connection, Ask ask, Limits limits)
    : connection_(connection),
      ask_(std::move(ask)),
      limits_(limits),
      scope_(connection.loop()),
      work_(connection.loop()),
      taken_(connection.loop()) {
  scope_.spawn(run());
}

void LookupSender::add(model::ServerId leader, Question question) {
  ++question.round->open;
  servers_[leader].waiting.push_back(std::move(question));
  if (std::exchange(woken_, true)) return;
  work_.notify_all();
}

bool LookupSender::is_full(model::ServerId leader) const {
  const auto server = servers_.find(leader);
  return server != servers_.end() && server->second.waiting.size() >= limits_.waiting;
}

Task<Status> LookupSender::room(model::ServerId leader, async::Deadline deadline) {
  while (is_full(leader)) {
    if (co_await taken_.wait(deadline) == async::WaitResult::kReady) continue;
    co_return make_error(ErrorCode::kRequestTimeOut,
                         "timed out waiting for server {}: {} lookups are pending", leader, limits_.waiting);
  }
  co_return Status();
}

// What is added until this task has its turn goes together.
Task<void> LookupSender::run() {
  while (!scope_.stopping()) {
    if (!woken_) co_await work_.wait(scope_.until_stopped());
    woken_ = false;
    send_waiting();
  }
}

void LookupSender::send_waiting() {
  for (auto& [leader, server] : servers_) {
    while (!server.waiting.empty() && server.in_flight < limits_.in_flight) {
      const auto end =
          server.waiting.begin() + static_cast<std::ptrdiff_t>(std::min(server.waiting.size(), limits_.keys));
      std::vector<Question> questions(std::move_iterator(server.waiting.begin()), std::move_iterator(end));
      server.waiting.erase(server.waiting.begin(), end);
      ++server.in_flight;
      taken_.notify_all();
      scope_.spawn(send(leader, std::move(questions)));
    }
  }
}

Task<Result<std::vector<LookupSender::BucketValues>>> LookupSender::ask(model::ServerId leader,
                                                                        std::vector<BucketKeys> keys) {
  const async::Deadline deadline = connection_.attempt(scope_.until_stopped());
  Channel channel = STROM_CO_TRY(co_await connection_.metadata().server(leader, deadline));
  co_return co_await ask_(std::move(channel), std::move(keys), deadline);
}

Task<void> LookupSender::send(model::ServerId leader, std::vector<Question> questions) {
  std::ranges::sort(questions, {},
                    [](const Question& one) { return std::tie(one.bucket, one.original_partition); });
  std::vector<BucketKeys> buckets;
  for (const Question& question : questions) {
    if (buckets.empty() || buckets.back().bucket != question.bucket ||
        buckets.back().original_partition != question.original_partition)
      buckets.push_back({question.bucket, {}, question.bucket_count, question.original_partition});
    buckets.back().keys.push_back(question.key);
  }
  std::vector<size_t> counts;
  for (const BucketKeys& bucket : buckets) counts.push_back(bucket.keys.size());
  auto answers = co_await ask(leader, std::move(buckets));
  std::span<const Question> rest(questions);
  for (const size_t count : counts) {
    settle_bucket(rest.first(count), answers);
    rest = rest.subspan(count);
  }
  --servers_[leader].in_flight;
  if (!std::exchange(woken_, true)) work_.notify_all();
}

Task<void> LookupSender::close() {
  co_await scope_.stop();
  for (auto& [leader, server] : servers_) {
    for (const Question& question : std::exchange(server.waiting, {})) {
      settle(question, make_error(ErrorCode::kNetwork, "the lookup was closed"));
    }
  }
}

}  // namespace strom::client
