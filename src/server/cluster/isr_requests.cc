#include "server/cluster/isr_requests.h"

#include <map>

#include "base/logging.h"
#include "rpc/typed.h"
#include "rpc/yield.h"
#include "server/convert/isr.h"

namespace strom::server {

using async::Task;
using model::LeaderAndIsr;

namespace {

constexpr async::Duration kRequestTime = std::chrono::seconds(10);

// A leader that asked about an old state learns the new one.
Result<LeaderAndIsr> result_of(model::IsrAnswer answer) {
  const bool changed_meanwhile = answer.error && answer.error->code == ErrorCode::kInvalidUpdateVersion;
  if (answer.state && (!answer.error || changed_meanwhile)) return *std::move(answer.state);
  if (answer.error) return *std::move(answer.error);
  return make_error(ErrorCode::kUnknownServerError,
                    "the AdjustIsr response has no leader and ISR for bucket {}", answer.bucket);
}

}  // namespace

Task<Result<LeaderAndIsr>> IsrRequests::change_isr(model::IsrChange change, async::Deadline deadline) {
  auto question = std::make_shared<Question>(scope_.loop(), std::move(change));
  waiting_.push_back(question);
  if (!sending_) sending_ = scope_.spawn(send());
  if (!sending_) {
    waiting_.clear();
    co_return make_error(ErrorCode::kNetwork, "the server is shutting down");
  }
  while (!question->answer) {
    if (co_await question->answered.wait(deadline) == async::WaitResult::kReady) continue;
    co_return make_error(ErrorCode::kRequestTimeOut, "the AdjustIsr request to the coordinator timed out");
  }
  co_return *std::move(question->answer);
}

// Changes that are made in one turn of the loop leave together.
Task<void> IsrRequests::send() {
  co_await rpc::Yield{scope_.loop()};
  while (!waiting_.empty()) co_await send(std::exchange(waiting_, {}));
  sending_ = false;
}

Task<void> IsrRequests::send(Questions questions) {
  std::vector<model::IsrChange> changes;
  for (const auto& question : questions) changes.push_back(question->change);
  auto response = co_await rpc::call<rpc::ApiKey::kAdjustIsr>(
      coordinator_, adjust_isr_request(leader_, changes), scope_.deadline_after(kRequestTime));
  if (response.ok()) {
    // Several questions about one bucket stay in their order.
    std::multimap<model::TableBucket, Question*> open;
    for (const auto& question : questions) open.emplace(question->change.bucket, question.get());
    for (model::IsrAnswer& answer : isr_answers(*response)) {
      const auto asked = open.lower_bound(answer.bucket);
      if (asked == open.end() || asked->first != answer.bucket) continue;
      asked->second->answer = result_of(std::move(answer));
      open.erase(asked);
    }
  } else if (failed_.open(scope_.loop().now().ns)) {
    log_warn("server", "AdjustIsr failed buckets={} reason={} suppressed={}", changes.size(),
             response.error().message, failed_.held_back());
  }
  for (const auto& question : questions) {
    if (!question->answer) {
      question->answer = response.ok() ? make_error(ErrorCode::kUnknownServerError,
                                                    "bucket {} is missing from the AdjustIsr response",
                                                    question->change.bucket)
                                       : response.error();
    }
    question->answered.notify_all();
  }
}

}  // namespace strom::server
