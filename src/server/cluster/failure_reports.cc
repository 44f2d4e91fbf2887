#include "server/cluster/failure_reports.h"

#include "async/backoff.h"
#include "base/logging.h"
#include "rpc/proto/replication.pb.h"
#include "rpc/typed.h"
#include "rpc/yield.h"
#include "server/convert/names.h"

namespace strom::server {

using async::Task;

namespace {

constexpr async::Duration kAnswerTime = std::chrono::seconds(10);
constexpr async::RetryPolicy kPauses{.first = std::chrono::milliseconds(100),
                                     .longest = std::chrono::seconds(5)};

}  // namespace

void FailureReports::add(replica::ReplicaFailure failure) {
  scope_.loop().post([this, failure = std::move(failure)]() mutable {
    const model::TableBucket bucket = failure.bucket;
    waiting_.insert_or_assign(bucket, std::move(failure));
    if (!sending_) sending_ = scope_.spawn(send());
  });
}

Task<void> FailureReports::send() {
  co_await rpc::Yield{scope_.loop()};  // a disk that fails takes many replicas at once
  async::Backoff backoff(kPauses);
  while (!waiting_.empty() && !scope_.stopping()) {
    Failures failures = std::exchange(waiting_, {});
    const Status told = co_await send(failures);
    if (told.ok()) {
      backoff.reset();
      continue;
    }
    if (unanswered_.open(scope_.loop().now().ns)) {
      log_warn("server", "failed to report offline replicas to the coordinator, retrying count={} reason={}",
               failures.size(), told.error().message);
    }
    waiting_.merge(failures);  // what came meanwhile is newer, and stays
    co_await async::sleep_for(scope_.loop(), backoff.next(runtime_.random()), &scope_.stop_source());
  }
  sending_ = false;
}

Task<Status> FailureReports::send(const Failures& failures) {
  proto::ReplicasFailedRequest request;
  request.set_tablet_server_id(server_.value);
  request.set_incarnation(incarnation_.value);
  for (const auto& [bucket, failure] : failures) {
    proto::PbFailedReplica& replica = *request.add_replicas();
    write(bucket, *replica.mutable_table_bucket());
    replica.set_leader_epoch(failure.leader_epoch.value);
    replica.set_reason(failure.reason);
    if (failure.incomplete) replica.set_incomplete(true);
    if (failure.ahead_of_leader) replica.set_ahead_of_leader(true);
    if (failure.discard_snapshots_after)
      replica.set_discard_snapshots_after(failure.discard_snapshots_after->value);
  }
  const auto answer = co_await rpc::call<rpc::ApiKey::kReplicasFailed>(coordinator_, std::move(request),
                                                                       scope_.deadline_after(kAnswerTime));
  co_return answer.ok() ? Status() : Status(answer.error());
}

}  // namespace strom::server
