// What the ages of its records mean for a replica's log, beyond the rule of remote/retention.h.
// Lives on: the bucket's shard. Fluss closes a segment only when it is full or entirely expired.
#pragma once

#include <memory>

#include "base/options.h"
#include "remote/retention.h"

namespace strom::replica {

class Replica;

// False if the operator has explicitly asked for Fluss's retention. The next two functions do not apply then.
bool expires_logs_on_time(const Options& options);

// If the table enforces its TTL, closes the active segment once its first record has an eighth of that age,
// or in a topic segment.ms. It may read the segment's time index.
async::Task<Status> roll_aged_segment(std::shared_ptr<Replica> replica, model::Timestamp now);

// Whether the changelog that the oldest KV snapshot needs begins with a segment that would have been deleted.
bool snapshot_holds_expired_log(const Replica& replica, model::Timestamp now);

// Tells whether a topic's active segment has reached segment.ms, without I/O. Its age counts from the newest
// record that the first check saw.
class TopicSegmentAge {
 public:
  bool has_reached(Millis age, const log::SegmentInfo& active, model::Timestamp now);

 private:
  std::optional<log::SegmentInfo> first_seen_;
};

// The commit times of mirrored records say nothing of their age, so the active segment needs its index too.
async::Task<bool> is_mirrored_and_expired(log::Log& log, log::SegmentInfo active, remote::Retention rule);

}  // namespace strom::replica
