// Reports buckets whose newest commit timestamp is ahead of the clock. Their new rows get that timestamp,
// because searches by time and time travel rely on its order. Any shard.
#pragma once

#include "server/core/status_messages.h"
#include "server/status/sample.h"

namespace strom::server {

void add_future_timestamps_issue(const Services& services, const ServerTotals& sample,
                                 proto::PbServerStatus& status);

}  // namespace strom::server
