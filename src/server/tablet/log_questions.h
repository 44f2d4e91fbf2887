// Answers what the coordinator asks about a log before an election that may lose rows. Lives on: the bucket's
// shard. Fluss has no counterpart.
#pragma once

#include "server/core/context.h"

namespace strom::server {

// The answers travel as offsets of LIST_OFFSETS. See coordinator::LogQuestion for their meaning.
async::Task<Result<model::Offset>> answer_log_question(TabletShard& shard, async::EventLoop& loop,
                                                       model::TableBucket bucket,
                                                       coordinator::LogQuestion question,
                                                       model::Offset argument);

}  // namespace strom::server
