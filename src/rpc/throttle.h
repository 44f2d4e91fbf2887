// Applies a principal's byte-rate quotas to a connection. Requests that write are charged their own size, and
// requests that read the size of their response. While the principal is in debt, the connection's next
// request of that kind is not read, so the order of requests is kept and TCP slows the client. On the
// connection's loop.
#pragma once

#include "auth/access_control.h"
#include "rpc/context.h"

namespace strom::rpc {

// `access` may be null.
inline bool is_metered(auth::AccessControl* access, ApiKind kind) {
  return access != nullptr && access->quotas().active() &&
         (kind == ApiKind::kWrite || kind == ApiKind::kRead);
}

// False if `stop` ended the wait.
async::Task<bool> wait_for_quota(auth::AccessControl& access, async::EventLoop& loop,
                                 std::shared_ptr<const ConnectionInfo> connection, ApiKind kind,
                                 size_t request_bytes, async::StopSource& stop);

void charge_response(auth::AccessControl& access, async::Instant now, const Session& session, ApiKind kind,
                     size_t bytes);

}  // namespace strom::rpc
