#include "server/status/future_timestamps.h"

namespace strom::server {

void add_future_timestamps_issue(const Services& services, const ServerTotals& sample,
                                 proto::PbServerStatus& status) {
  const FutureTimestamps& future = sample.future;
  if (future.buckets == 0) return;
  const model::ServerId server = services.facts().server;
  add_issue(status, Severity::kYellow, "timestamps_ahead",
            fmt::format(
                "commit timestamps of {} {} on tablet server {} are ahead of its clock, by {} s in table {}; "
                "new rows get the newest of them until the clock reaches it",
                future.buckets, future.buckets == 1 ? "bucket" : "buckets", server,
                future.lead.count() / 1000, sample.tables.at(future.table).path))
      .set_server_id(server.value);
}

}  // namespace strom::server
