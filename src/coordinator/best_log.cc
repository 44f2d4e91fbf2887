#include "coordinator/best_log.h"

#include <algorithm>
#include <optional>
#include <tuple>

#include "base/contains.h"

namespace strom::coordinator {

namespace {

// The end of the rows that count, whether the log stays in use, and its end. Greater is better.
using LogRank = std::tuple<model::Offset, bool, model::Offset>;

LogRank rank_log(const BucketState& bucket, ServerId server, const std::map<ServerId, LogEnd>& ends) {
  const LogEnd& log = ends.at(server);
  if (!log.committed) return {log.offset, true, log.offset};
  const model::Offset committed = *log.committed;
  model::Offset kept = log.offset;
  // Unless a log is known to be committed up to the newest KV snapshot, the leader replaces it with that.
  const bool stays = bucket.snapshots.empty() || committed >= bucket.snapshots.back().log_offset;
  if (!stays) kept = std::min(kept, bucket.snapshots.back().log_offset);
  // A replica outside the last ISR may be a deposed leader, with other rows where the ISR has committed some.
  const std::vector<ServerId>& last_isr = bucket.leadership.unclean;
  const auto has_committed_more = [&](ServerId member) {
    const auto other = ends.find(member);
    return other != ends.end() && other->second.committed.value_or(committed) > committed;
  };
  if (!contains(last_isr, server) && std::ranges::any_of(last_isr, has_committed_more))
    kept = std::min(kept, committed);
  return {kept, stays, log.offset};
}

}  // namespace

ServerId best_log(const BucketState& bucket, const std::vector<ServerId>& candidates,
                  const std::map<ServerId, LogEnd>& ends) {
  ServerId best = model::kNoServer;
  for (const ServerId server : candidates) {
    if (!ends.contains(server)) continue;
    if (best == model::kNoServer || rank_log(bucket, server, ends) > rank_log(bucket, best, ends))
      best = server;
  }
  return best;
}

}  // namespace strom::coordinator
