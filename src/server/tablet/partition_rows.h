// Refuses writes with rows of another partition. Fluss's Python and Rust clients send a whole Arrow batch to
// the partition of its first row. Used on the shard that owns the bucket.
#pragma once

#include "rpc/context.h"
#include "server/core/context.h"

namespace strom::server {

// The sender of a write whose rows must be checked.
struct CheckedWriter {
  std::shared_ptr<const rpc::ConnectionInfo> connection;
  std::shared_ptr<ClientFaults> faults;
};

// Returns null if the client is known to route each row by itself.
std::shared_ptr<const CheckedWriter> checked_writer(const Services& services,
                                                    const rpc::RequestContext& context);

enum class WriteKind : uint8_t { kAppend, kPut };

// Checks the records of a write to `replica`, which outlives the task. Clients retry only the error of a
// wrong CRC. Only a batch whose schema must be loaded waits, and can be overtaken by a later one.
async::Task<Status> check_partition_rows(replica::Replica& replica, WriteKind kind, Slice records,
                                         std::shared_ptr<const CheckedWriter> writer);

}  // namespace strom::server
