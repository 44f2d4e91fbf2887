#include "rpc/throttle.h"

#include "async/wait_list.h"

namespace strom::rpc {

async::Task<bool> wait_for_quota(auth::AccessControl& access, async::EventLoop& loop,
                                 std::shared_ptr<const ConnectionInfo> connection, ApiKind kind,
                                 size_t request_bytes, async::StopSource& stop) {
  constexpr async::Duration kRateCheckInterval = std::chrono::milliseconds(250);
  auth::Quotas& quotas = access.quotas();
  const uint64_t generation = quotas.generation();
  const async::Instant began = loop.now();
  const bool writes = kind == ApiKind::kWrite;
  const int64_t delay_ns =
      quotas.charge(connection->session, writes ? auth::Direction::kWrite : auth::Direction::kRead,
                    writes ? request_bytes : 0, began.ns);
  if (delay_ns == 0) co_return true;
  access.metrics().throttled_requests.add();
  const async::Deadline paid{began + std::chrono::nanoseconds(delay_ns), &stop};
  while (!paid.passed(loop) && !paid.stopped() && quotas.generation() == generation) {
    co_await async::sleep_until(loop, paid.earlier(loop.now() + kRateCheckInterval));
  }
  access.metrics().throttle_seconds.add(static_cast<double>(loop.now().ns - began.ns) / 1e9);
  co_return !paid.stopped();
}

void charge_response(auth::AccessControl& access, async::Instant now, const Session& session, ApiKind kind,
                     size_t bytes) {
  if (kind != ApiKind::kRead) return;
  (void)access.quotas().charge(session, auth::Direction::kRead, bytes, now.ns);
}

}  // namespace strom::rpc
