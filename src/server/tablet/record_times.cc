#include "server/tablet/record_times.h"

#include "remote/record_search.h"

namespace strom::server {

async::Task<Result<std::optional<kafka::TimedOffset>>> search_record_times(
    std::shared_ptr<replica::Replica> replica, async::Worker& pool, std::optional<model::Timestamp> at_least,
    async::Deadline deadline) {
  const model::Offset deleted_before = replica->table().options.topic.start_offset(replica->bucket().bucket);
  remote::RecordSearch search(replica->tiers(), replica->loop(), pool,
                              {{deleted_before, replica->high_watermark()}, at_least, deadline});
  auto found = co_await search.run();
  // A consumer would reset its position on this code.
  if (found.code() == ErrorCode::kLogOffsetOutOfRange)
    co_return Error{ErrorCode::kNotLeaderOrFollower, found.error().message};
  co_return found;
}

}  // namespace strom::server
