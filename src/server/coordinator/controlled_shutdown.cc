// CONTROLLED_SHUTDOWN: a tablet server is about to stop; the answer comes when others lead its buckets.
#include "rpc/proto/replication.pb.h"
#include "server/convert/names.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

async::Task<Result<proto::ControlledShutdownResponse>> take_leave(Services& services,
                                                                  proto::ControlledShutdownRequest request) {
  coordinator::StopServer event{model::ServerId(request.tablet_server_id())};
  if (request.has_incarnation()) event.incarnation = model::Incarnation(request.incarnation());
  const auto still_led = STROM_CO_TRY(co_await ask(services, event));
  proto::ControlledShutdownResponse response;
  for (const model::TableBucket& bucket : still_led) write(bucket, *response.add_remaining_leader_buckets());
  co_return response;
}

}  // namespace

void serve_controlled_shutdown(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kControlledShutdown>(dispatcher, services, take_leave);
}

}  // namespace strom::server
