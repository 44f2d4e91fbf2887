#include "coordinator/lake/replicas.h"

#include "async/join.h"
#include "base/logging.h"

namespace strom::coordinator {

using async::Task;

namespace {

std::vector<ServerId> lake_audience_of(const BucketState& bucket, LakeAudience audience) {
  if (audience == LakeAudience::kAllReplicas) return bucket.replicas;
  if (audience == LakeAudience::kInSyncReplicas) return bucket.leadership.isr;
  return {bucket.leadership.leader};
}

}  // namespace

Task<LakeDelivery> notify_lake_replicas(async::EventLoop& loop, const State& state, ControlClient& control,
                                        LakeAudience audience, LakeNotice notice, async::Deadline deadline) {
  const model::LakeOffsets offsets = std::exchange(notice.offsets, {});
  std::map<ServerId, LakeNotice> notices;
  for (const auto& [bucket, offset] : offsets) {
    const auto place = state.find_bucket(bucket);
    if (!place) continue;
    for (const ServerId server : lake_audience_of(*place->bucket, audience)) {
      if (state.is_reachable(server))
        notices.try_emplace(server, notice).first->second.offsets[bucket] = offset;
    }
  }
  std::vector<Task<Result<std::vector<TableBucket>>>> calls;
  calls.reserve(notices.size());
  for (const auto& [server, one] : notices)
    calls.push_back(control.notify_lake({server}, state.epoch, one, deadline));
  LakeDelivery delivery;
  auto server = notices.begin();
  for (const auto& response : co_await async::when_all(loop, std::move(calls))) {
    if (response.ok()) {
      delivery.sealed.insert(response->begin(), response->end());
      for (const auto& [bucket, offset] : server->second.offsets) delivery.reached.insert(bucket);
    } else if (!deadline.stopped()) {
      log_warn("coordinator", "failed to send lake offsets server={} reason={}", server->first,
               response.error().message);
    }
    ++server;
  }
  co_return delivery;
}

}  // namespace strom::coordinator
