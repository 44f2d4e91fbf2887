// The part of a fetch that tells a client which remote segments to download. Lives on: the bucket's shard.
#pragma once

#include "replica/replica.h"
#include "rpc/messages/fetch_log.h"

namespace strom::server {

// Whether clients download the remote segment that holds `from`, unless they ask for read-through. The server
// itself reads a segment with batches older than the reader's `schema`, to convert them.
async::Task<Result<bool>> clients_download(remote::TieredLog& log, model::Offset from,
                                           model::SchemaId schema);

// `from` is before the local start. The list ends before a segment with batches older than `schema`. Errors:
// those of remote::TieredLog::download().
async::Task<Result<rpc::RemoteLogFetchInfo>> remote_fetch_info(replica::Replica& replica, model::Offset from,
                                                               model::SchemaId schema);

}  // namespace strom::server
