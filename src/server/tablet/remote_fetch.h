// The part of a fetch that tells a client which remote segments to download. Lives on: the bucket's shard.
#pragma once

#include "replica/replica.h"
#include "rpc/messages/fetch_log.h"

namespace strom::server {

// `from` is before the local start. Errors: those of remote::TieredLog::download().
async::Task<Result<rpc::RemoteLogFetchInfo>> remote_fetch_info(replica::Replica& replica, model::Offset from);

}  // namespace strom::server
