#include "server/status/future_timestamps.h"

namespace strom::server {

void add_future_timestamps_issue(const Services& services, const ServerSample& sample,
                                 proto::PbServerStatus& status) {
  constexpr Millis kClockTolerance = std::chrono::minutes(1);
  // A Kafka producer may set a record's time this far ahead.
  constexpr Millis kTopicTolerance = std::chrono::hours(1) + kClockTolerance;
  const model::Timestamp now = services.now();
  const ReplicaSample* furthest = nullptr;
  size_t count = 0;
  for (const ReplicaSample& replica : sample.replicas) {
    const Millis tolerance = replica.is_topic ? kTopicTolerance : kClockTolerance;
    if (!replica.leader || replica.last_write <= now + tolerance.count()) continue;
    ++count;
    if (furthest == nullptr || replica.last_write > furthest->last_write) furthest = &replica;
  }
  if (furthest == nullptr) return;
  const model::ServerId server = services.facts().server;
  add_issue(status, Severity::kYellow, "timestamps_ahead",
            fmt::format(
                "commit timestamps of {} {} on tablet server {} are ahead of its clock, by {} s in table {}; "
                "new rows get the newest of them until the clock reaches it",
                count, count == 1 ? "bucket" : "buckets", server, (furthest->last_write - now) / 1000,
                sample.tables.at(furthest->bucket.table).path))
      .set_server_id(server.value);
}

}  // namespace strom::server
