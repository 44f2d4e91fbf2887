// ADD_SERVER_TAG, REMOVE_SERVER_TAG, ADD_SERVER_TAG_BY_RACK, REMOVE_SERVER_TAG_BY_RACK: the operator says
// which tablet servers will go, or are being worked on.
#include "rpc/proto/cluster.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

template <class Response>
async::Task<Result<Response>> tag(Services& services, coordinator::TagServers event) {
  const auto number = static_cast<int32_t>(event.tag);
  if (number != 0 && number != 1) {
    co_return make_error(
        ErrorCode::kUnknownServerError,
        "invalid server tag {}; valid values: 0 (permanently offline), 1 (temporarily offline)", number);
  }
  STROM_CO_TRY(co_await submit(services, std::move(event)));
  co_return Response();
}

template <rpc::ApiKey kKey>
void serve_tag(rpc::Dispatcher& dispatcher, Services& services, bool remove) {
  using Messages = rpc::ApiMessages<kKey>;
  rpc::serve<kKey>(dispatcher, [&services, remove](rpc::RequestContext, typename Messages::Request request) {
    coordinator::TagServers event{.tag = static_cast<model::ServerTag>(request.server_tag()),
                                  .remove = remove};
    if constexpr (requires { request.server_ids(); }) {
      event.servers = server_ids(request.server_ids());
    } else {
      event.racks = {request.racks().begin(), request.racks().end()};
    }
    return tag<typename Messages::Response>(services, std::move(event));
  });
}

}  // namespace

void serve_server_tags(rpc::Dispatcher& dispatcher, Services& services) {
  serve_tag<rpc::ApiKey::kAddServerTag>(dispatcher, services, false);
  serve_tag<rpc::ApiKey::kRemoveServerTag>(dispatcher, services, true);
  serve_tag<rpc::ApiKey::kAddServerTagByRack>(dispatcher, services, false);
  serve_tag<rpc::ApiKey::kRemoveServerTagByRack>(dispatcher, services, true);
}

}  // namespace strom::server
