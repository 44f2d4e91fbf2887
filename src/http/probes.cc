#include "http/probes.h"

#include "base/quantity.h"
#include "http/api/call.h"
#include "http/gate.h"
#include "http/isr_wait.h"
#include "http/session.h"

namespace strom::http {

using async::Task;

namespace {

constexpr async::Duration kReadinessTimeout = std::chrono::seconds(3);

// A reason may name directories and addresses, and these routes need no login.
Response probe_response(const serve::Host& host, const Status& status, std::string_view success) {
  if (status.ok()) return json_response({{"status", success}});
  const std::string reason =
      is_secured(host) ? "see the server log or `strom doctor`" : status.error().message;
  Response response = json_response({{"reason", reason}, {"status", "failed"}});
  response.status = 503;
  return response;
}

Task<Status> check_ready(const serve::Host& host, async::EventLoop& loop, Session& session,
                         async::Deadline deadline) {
  STROM_CO_TRY(host.health());
  if (host.membership) STROM_CO_TRY(co_await host.membership(loop));
  const auto servers = STROM_CO_TRY(co_await session.tablet_servers(deadline));
  if (!host.tablet_server || servers.contains(*host.tablet_server)) co_return Status();
  co_return make_error(ErrorCode::kServerNotExist, "tablet server {} is not a live member of the cluster",
                       *host.tablet_server);
}

Task<Response> get_ready(const serve::Host& host, async::EventLoop& loop, IsrWait& isr,
                         Result<Millis> isr_limit, async::StopSource& stop) {
  if (!isr_limit.ok()) co_return error_response(400, "invalid isr_wait; expected a duration, such as 30min");
  Session session(host, loop, host.login);
  const auto deadline = async::Deadline::after(loop, kReadinessTimeout, &stop);
  Status ready = co_await check_ready(host, loop, session, deadline);
  if (ready.ok() && !host.coordinator) ready = co_await isr.check(session, *isr_limit, deadline);
  co_await session.close();
  co_return probe_response(host, ready, "ready");
}

}  // namespace

void add_probe_routes(Router& router, const serve::Host& host, async::EventLoop& loop) {
  router.add("GET", "/metrics", Access::kMetrics, [&host](const Request&, async::StopSource&) {
    return async::ready(Response{.content_type = "text/plain; version=0.0.4", .body = host.metrics.render()});
  });
  router.add("GET", "/health", Access::kOpen, [&host](const Request&, async::StopSource&) {
    return async::ready(probe_response(host, host.health(), "up"));
  });
  const auto isr = std::make_shared<IsrWait>(host.tablet_server.value_or(model::kNoServer), loop.now());
  router.add("GET", "/ready", Access::kOpen,
             [&host, &loop, isr](const Request& request, async::StopSource& stop) {
               return get_ready(host, loop, *isr,
                                parse_duration(request.parameter("isr_wait").value_or("0s")), stop);
             });
}

}  // namespace strom::http
