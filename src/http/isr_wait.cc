#include "http/isr_wait.h"

#include "base/contains.h"
#include "base/logging.h"

namespace strom::http {

namespace {

// /ready needs no login, so its callers must not be able to flood the coordinator.
constexpr async::Duration kIsrRequestInterval = std::chrono::milliseconds(500);
constexpr int32_t kIsrPageBuckets = 10'000;

}  // namespace

bool is_catching_up(const proto::PbBucketStatus& bucket, model::ServerId server) {
  return bucket.has_leader() && bucket.leader() != server.value && !contains(bucket.isr(), server.value) &&
         !contains(bucket.offline_replicas(), server.value);
}

IsrWait::IsrWait(model::ServerId server, async::Instant started)
    : server_(server),
      started_(started),
      next_request_(started),
      last_(make_error(ErrorCode::kServerNotExist, "tablet server {} has not checked its ISRs yet", server)) {
}

async::Task<Status> IsrWait::check(Session& session, Millis limit, async::Deadline deadline) {
  const async::Instant now = session.loop().now();
  if (last_.ok() || std::chrono::duration_cast<Millis>(now - started_) >= limit) co_return Status();
  if (asking_ || now < next_request_) co_return last_;
  asking_ = true;
  last_ = co_await ask_coordinator(session, deadline);
  asking_ = false;
  next_request_ = session.loop().now() + kIsrRequestInterval;
  if (!last_.ok()) log_info("http", "readiness waits for the ISR reason={}", last_.error().message);
  co_return last_;
}

async::Task<Status> IsrWait::ask_coordinator(Session& session, async::Deadline deadline) const {
  proto::GetBucketStatusRequest request;
  request.set_server_id(server_.value);
  request.set_unhealthy_only(true);
  request.set_limit(kIsrPageBuckets);
  while (true) {
    const auto page = STROM_CO_TRY(co_await session.call<rpc::ApiKey::kGetBucketStatus>(request, deadline));
    const auto behind = std::ranges::count_if(
        page.buckets(), [this](const auto& bucket) { return is_catching_up(bucket, server_); });
    if (behind > 0) {
      co_return make_error(ErrorCode::kServerNotExist,
                           "tablet server {} has not rejoined the ISR of {} of its buckets", server_, behind);
    }
    request.set_offset(request.offset() + kIsrPageBuckets);
    if (request.offset() >= page.total()) co_return Status();
  }
}

}  // namespace strom::http
