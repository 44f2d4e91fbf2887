#include "server/groups/coordinate.h"

#include "server/groups/pending_release.h"

namespace strom::server {

async::Task<Status> coordinate(GroupCall call, decltype(GroupRequest::operation) operation) {
  const PendingRelease pending(call.services.loop());
  GroupRequest request{call.consistency, std::move(operation), pending.release()};
  auto submit = [bucket = call.bucket, request = std::move(request)](TabletShard& shard) mutable {
    shard.groups->submit(bucket, std::move(request));
    return Status();
  };
  STROM_CO_TRY(
      co_await call.services.tablet(call.services.owner(call.bucket), std::move(submit), Services::stopping));
  co_return co_await pending.wait(call.deadline, "group");
}

}  // namespace strom::server
