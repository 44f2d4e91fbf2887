// The S3 tokens of clients: who gets one, and what it covers. Any shard. Written down in
// docs/operations/security.md.
#pragma once

#include "rpc/context.h"
#include "server/access/token_scope.h"
#include "server/core/context.h"

namespace strom::server {

// kSecurityToken if a token could reach a backup.
async::Task<Result<StorageLayout>> storage_layout(const Services& services);

// kAuthorization if the session may read nothing, or if no token can be restricted to what it may read.
async::Task<Result<fs::AccessToken>> client_token(const Services& services, rpc::Session session);

// Whether the session can get a token that lets it download the remote logs of its tables. With
// strom.remote.read-through: false, only the token's scope counts, and not whether STS works. On a tablet
// server.
async::Task<bool> token_covers_remote_logs(const Services& services, rpc::Session session);

}  // namespace strom::server
