// The part of a fetch that tells a client which remote segments to download. Lives on: the bucket's shard.
#pragma once

#include "replica/replica.h"
#include "rpc/messages/fetch_log.h"

namespace strom::server {

// Whether clients download this log's remote segments, unless they ask for read-through.
async::Task<Result<bool>> clients_download(remote::TieredLog& log);

// `from` is before the local start. Errors: those of remote::TieredLog::download().
async::Task<Result<rpc::RemoteLogFetchInfo>> remote_fetch_info(replica::Replica& replica, model::Offset from);

}  // namespace strom::server
