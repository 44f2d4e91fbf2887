// GET /api/v1/clients: the open client connections of the tablet servers and the active coordinator.
#include "async/join.h"
#include "http/api/routes.h"
#include "rpc/proto/status.pb.h"

namespace strom::http {

namespace {

struct ServerClient {
  int32_t server;
  const proto::PbClientConnection* connection;
};

async::Task<Result<proto::GetServerStatusResponse>> read_connections(ApiCall& call, int32_t server) {
  proto::GetServerStatusRequest request;
  request.set_server_id(server);
  request.set_with_connections(true);
  auto response = STROM_CO_TRY(
      co_await call.session.call<rpc::ApiKey::kGetServerStatus>(std::move(request), call.deadline));
  if (response.has_unlisted_connections()) co_return response;
  co_return make_error(ErrorCode::kUnsupportedVersion, "its version does not list them");
}

Json client_json(int32_t server, const proto::PbClientConnection& connection) {
  return {{"server", server},
          {"protocol", connection.protocol()},
          {"listener", connection.listener()},
          {"address", connection.address()},
          {"principal", json_if(connection.has_principal(), connection.principal())},
          {"software", json_if(connection.has_software(), connection.software())},
          {"since", connection.opened_ms()}};
}

}  // namespace

ApiTask list_clients(ApiCall& call) {
  constexpr size_t kConcurrentServers = 32;
  const Page page = STROM_CO_TRY(call.page());
  const auto tablet_servers = STROM_CO_TRY(co_await call.session.tablet_servers(call.deadline));
  std::vector<int32_t> servers;
  if (!call.host.standalone()) servers.push_back(model::kNoServer.value);
  for (const auto& [id, address] : tablet_servers) servers.push_back(id.value);
  const auto responses =
      co_await async::for_each(call.session.loop(), servers, kConcurrentServers,
                               [&](int32_t server) { return read_connections(call, server); });
  std::vector<ServerClient> clients;
  for (size_t i = 0; i < servers.size(); ++i) {
    const std::string name = servers[i] < 0 ? "the coordinator" : fmt::format("tablet server {}", servers[i]);
    if (!responses[i].ok()) {
      call.missing.push_back(fmt::format("No connections of {}: {}.", name, responses[i].error().message));
      continue;
    }
    if (const int32_t unlisted = responses[i]->unlisted_connections(); unlisted > 0)
      call.missing.push_back(fmt::format("The newest {} connections of {} are not listed.", unlisted, name));
    for (const auto& connection : responses[i]->connections()) clients.push_back({servers[i], &connection});
  }
  std::ranges::sort(clients, {}, [](const ServerClient& one) {
    return std::pair(one.connection->opened_ms(), std::string_view(one.connection->address()));
  });
  Json body = page.describe(clients.size());
  body["missing"] = call.missing;
  Json& list = body["clients"] = Json::array();
  for (const ServerClient& one : page.of(clients)) list.push_back(client_json(one.server, *one.connection));
  co_return body;
}

}  // namespace strom::http
