#include "client/ask_leaders.h"

#include <algorithm>
#include <map>

#include "client/attempt_failures.h"

namespace strom::client {

using async::Deadline;
using async::Task;

namespace {

struct Numbers {
  std::vector<std::optional<int64_t>> values;  // by bucket
  std::optional<Error> failure;                // of a bucket that has none yet

  bool complete() const {
    return std::ranges::all_of(values, [](const auto& v) { return v.has_value(); });
  }
  void take(Result<std::vector<BucketNumber>> answer) {
    if (!answer.ok()) {
      failure = std::move(answer).error();
      return;
    }
    for (BucketNumber& number : *answer) {
      const auto index = static_cast<size_t>(number.bucket.value);
      if (number.error) {
        failure = std::move(number.error);
      } else if (index < values.size()) {
        values[index] = number.value;
      }
    }
  }
};

// One look at the metadata, and one request to each leader of buckets without a number.
Task<Status> ask_round(Connection& connection, model::PhysicalTablePath path, AskBuckets ask,
                       Numbers& numbers, Deadline deadline) {
  auto placement = STROM_CO_TRY(co_await connection.metadata().placement(path, deadline));
  numbers.values.resize(placement->leaders.size());
  std::map<model::ServerId, std::vector<model::BucketId>> by_leader;
  for (size_t i = 0; i < numbers.values.size(); ++i) {
    if (numbers.values[i]) continue;
    const model::BucketId bucket(static_cast<int32_t>(i));
    if (const auto leader = placement->leader(bucket)) {
      by_leader[*leader].push_back(bucket);
    } else {
      numbers.failure =
          make_error(ErrorCode::kLeaderNotAvailable, "bucket {} of {} has no leader", bucket, path);
    }
  }
  for (auto& [leader, buckets] : by_leader) {
    auto channel = co_await connection.metadata().server(leader, deadline);
    if (channel.ok()) {
      numbers.take(co_await ask(std::move(*channel), placement, std::move(buckets), deadline));
    } else {
      numbers.failure = std::move(channel).error();
    }
  }
  co_return Status();
}

}  // namespace

Task<Result<std::vector<int64_t>>> ask_leaders(Connection& connection, model::PhysicalTablePath path,
                                               AskBuckets ask, Deadline deadline) {
  Numbers numbers;
  Backoff backoff(connection.options().retry);
  AttemptFailures failures(connection.loop(), deadline);
  while (true) {
    numbers.failure.reset();
    Status round = co_await ask_round(connection, path, ask, numbers, connection.attempt(deadline));
    if (round.ok() && numbers.complete()) break;
    Error failure = !round.ok()       ? round.error()
                    : numbers.failure ? *numbers.failure
                                      : make_error(ErrorCode::kUnknownServerError,
                                                   "the response is missing buckets of {}", path);
    if (!may_pass(failure.code)) co_return failure;
    failure = failures.note(std::move(failure));
    connection.metadata().forget(path);
    if (!co_await connection.pause(pause_after(failure.code, backoff, connection.random()), deadline))
      co_return failure;
  }
  std::vector<int64_t> values;
  for (const auto& value : numbers.values) values.push_back(*value);
  co_return values;
}

}  // namespace strom::client
