// Lists the open client connections of all shards. Lives on: the home shard.
#pragma once

#include "rpc/proto/status.pb.h"
#include "server/core/context.h"

namespace strom::rpc {
class ConnectionHost;
}  // namespace strom::rpc

namespace strom::server {

using ConnectionHosts = async::Sharded<rpc::ConnectionHost>;

// Sets `connections` and `unlisted_connections`. The connection from the address `caller` is left out.
async::Task<void> write_client_connections(const Services& services, ConnectionHosts& hosts,
                                           std::string caller, proto::GetServerStatusResponse& response);

}  // namespace strom::server
