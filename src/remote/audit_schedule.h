// AuditSchedule: chooses the remote log that a server checks next without a reason. It allows one page of a
// listing per interval, however many buckets and segments there are. Pure. Design: decision 88.
#pragma once

#include <map>
#include <optional>

#include "async/event_loop.h"
#include "model/table_bucket.h"

namespace strom::remote {

class AuditSchedule {
 public:
  // A bucket waits at least this long for each page of its listing.
  static constexpr int64_t kIntervalsPerPage = 10;
  using Pages = std::map<model::TableBucket, size_t>;

  explicit AuditSchedule(async::Duration interval) : interval_(interval) {}

  // Returns the one of the `led` buckets that has been due longest, if the budget allows a check. A new
  // bucket counts as just checked, because its election causes a check.
  std::optional<model::TableBucket> take(const Pages& led, async::Instant now);

 private:
  async::Duration interval_;
  std::map<model::TableBucket, async::Instant> due_;
  async::Instant paused_until_{INT64_MIN};
};

}  // namespace strom::remote
