// Turns the nodes that `strom table restore` sends into the coordinator's event. Pure; any thread.
#pragma once

#include "coordinator/event.h"
#include "server/storage/archive.h"

namespace strom::server::backup {

// Takes only nodes of the table `path`. Its buckets have no replicas, and its IDs must be those of
// `reserved`. Fails with kCorruptRecord or kInvalidTable, also if a node names a file outside the reserved
// directories.
Result<coordinator::AttachTable> attach_event(const Nodes& nodes, const model::TablePath& path,
                                              const model::TableGarbage& reserved);

}  // namespace strom::server::backup
