#include "server/groups/coordinate.h"

namespace strom::server {

namespace {

// Only the caller's loop touches it. A join may be released long after its client has disconnected.
struct PendingGroupCall {
  explicit PendingGroupCall(async::EventLoop& loop) : released(loop) {}
  async::WaitList released;
  std::optional<Status> outcome;
};

}  // namespace

async::Task<Status> coordinate(GroupCall call, decltype(GroupRequest::operation) operation) {
  async::EventLoop& loop = call.services.loop();
  const auto pending = std::make_shared<PendingGroupCall>(loop);
  GroupRequest request{call.consistency, std::move(operation), [pending, &loop](Status outcome) {
                         loop.post([pending, outcome = std::move(outcome)] {
                           pending->outcome = outcome;
                           pending->released.notify_all();
                         });
                       }};
  auto submit = [bucket = call.bucket, request = std::move(request)](TabletShard& shard) mutable {
    shard.groups->submit(bucket, std::move(request));
    return Status();
  };
  STROM_CO_TRY(
      co_await call.services.tablet(call.services.owner(call.bucket), std::move(submit), Services::stopping));
  if (!pending->outcome) (void)co_await pending->released.wait(call.deadline);
  if (pending->outcome) co_return *pending->outcome;
  co_return make_error(ErrorCode::kRequestTimeOut, "timed out waiting for the group's coordinator; retry");
}

}  // namespace strom::server
