#include "coordinator/best_log.h"

#include <algorithm>
#include <optional>
#include <tuple>

#include "base/contains.h"

namespace strom::coordinator {

namespace {

// The end of the rows that count, whether the log stays in use, and its end. Greater is better.
using LogRank = std::tuple<model::Offset, bool, model::Offset>;

LogRank rank_log(const BucketState& bucket, ServerId server, const std::map<ServerId, LogEnd>& ends,
                 Elector elector) {
  const LogEnd& log = ends.at(server);
  if (log.superseded.value_or(false)) return {model::Offset(-1), false, log.offset};
  if (!log.committed) return {log.offset, true, log.offset};
  const model::Offset committed = *log.committed;
  model::Offset kept = log.offset;
  // The newest KV snapshot replaces a log that is not trusted that far; see LogOpener::is_behind_snapshot().
  const model::Offset trusted = elector == Elector::kOperator ? committed : log.offset;
  const bool stays = bucket.snapshots.empty() || trusted >= bucket.snapshots.back().log_offset;
  if (!stays) kept = std::min(kept, bucket.snapshots.back().log_offset);
  // A replica outside the last ISR may be a deposed leader, with other rows where the ISR has committed some.
  const std::vector<ServerId>& last_isr = bucket.leadership.unclean;
  const auto has_committed_more = [&](ServerId member) {
    const auto other = ends.find(member);
    return other != ends.end() && other->second.committed.value_or(committed) > committed;
  };
  if (!log.superseded.has_value() && !contains(last_isr, server) &&
      std::ranges::any_of(last_isr, has_committed_more))
    kept = std::min(kept, committed);
  return {kept, stays, log.offset};
}

}  // namespace

std::pair<LeaderEpoch, bool> log_recency(const BucketState& bucket, const ReplicaLogs& logs,
                                         ServerId server) {
  constexpr LeaderEpoch kUnknown(-1);
  if (logs.at(server).offset == model::Offset(0)) return {kUnknown, false};
  const bool all_have_epochs = std::ranges::all_of(logs, [&](const auto& log) {
    return log.second.incomplete || log.second.offset == model::Offset(0) || log.second.epoch > kUnknown;
  });
  return {all_have_epochs ? logs.at(server).epoch.value_or(kUnknown) : kUnknown,
          contains(bucket.leadership.unclean, server)};
}

ServerId best_log(const BucketState& bucket, const std::vector<ServerId>& candidates,
                  const std::map<ServerId, LogEnd>& ends, Elector elector) {
  const auto rank = [&](ServerId server) {
    return std::pair(rank_log(bucket, server, ends, elector), log_recency(bucket, ends, server));
  };
  ServerId best = model::kNoServer;
  for (const ServerId server : candidates) {
    if (!ends.contains(server)) continue;
    if (best == model::kNoServer || rank(server) > rank(best)) best = server;
  }
  return best;
}

}  // namespace strom::coordinator
