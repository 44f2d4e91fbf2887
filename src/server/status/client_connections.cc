#include "server/status/client_connections.h"

#include "base/display_text.h"
#include "rpc/connection_host.h"
#include "rpc/identity.h"

namespace strom::server {

async::Task<void> write_client_connections(const Services& services, ConnectionHosts& hosts,
                                           std::string caller, proto::GetServerStatusResponse& response) {
  constexpr int kMaxListedConnections = 10'000;
  // The key also merges the two entries of a connection that moves to a later shard meanwhile.
  std::map<std::pair<int64_t, rpc::ConnectionId>, rpc::ConnectionInfo> by_age;
  for (size_t shard = 0; shard < hosts.size(); ++shard) {
    const auto open = co_await hosts.on(
        services.loop(), shard, [](const rpc::ConnectionHost& host) { return host.list_connections(); },
        std::vector<rpc::ConnectionInfo>());
    for (const rpc::ConnectionInfo& info : open) {
      // A client chooses its software name, so the name alone must not hide it. The coordinator watches each
      // server through a connection on which it sends no handshake.
      const bool is_member = info.session.internal &&
                             (info.client_software == rpc::kMemberSoftware || info.client_software.empty());
      if (!is_member && info.peer != caller) by_age.emplace(std::pair(info.opened.ns, info.id), info);
    }
  }
  const std::string anonymous = auth::Session().principal_name;
  const async::Instant now = services.loop().now();
  const model::Timestamp wall_time = services.now();
  for (const auto& [age, info] : by_age) {
    if (response.connections_size() == kMaxListedConnections) break;
    proto::PbClientConnection& message = *response.add_connections();
    message.set_address(info.peer);
    message.set_listener(info.listener);
    message.set_protocol(info.other_protocol ? "kafka" : "fluss");
    if (info.session.principal_name != anonymous) message.set_principal(info.session.principal());
    if (!info.client_software.empty()) message.set_software(printable(info.client_software));
    message.set_opened_ms(wall_time.value - std::chrono::duration_cast<Millis>(now - info.opened).count());
  }
  response.set_unlisted_connections(static_cast<int32_t>(by_age.size()) - response.connections_size());
}

}  // namespace strom::server
