// Creates one of several partitions that are needed together. Lives on: the connection's loop.
#pragma once

#include "client/admin.h"

namespace strom::client {

// Like Admin::create_partition() with IfExists::kIgnore, but fails with kPartitionMaxNum unless the table
// also has room for `further` partitions. Fluss and older servers do not check that.
async::Task<Status> create_partition_before_others(Connection& connection, model::TablePath path,
                                                   model::PartitionSpec spec, int32_t further,
                                                   async::Deadline deadline);

}  // namespace strom::client
