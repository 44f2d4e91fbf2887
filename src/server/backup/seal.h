// A STROM_BACKUP_FLUSH with a seal: before a diskless table or a topic is dropped, its leaders refuse writes,
// and the diskless ones upload their logs. Lives on: the connection's shard. Rationale:
// docs/decisions/0090-undrop.md.
#pragma once

#include "rpc/proto/backup.pb.h"
#include "server/core/context.h"

namespace strom::server::backup {

// Does not wait for the uploads. The response has the buckets that this server leads, that no write is
// under way to, and whose transactions all have committed markers.
async::Task<Result<proto::BackupFlushResponse>> seal_and_upload(Services& services,
                                                                proto::BackupFlushRequest request);

}  // namespace strom::server::backup
