#include "coordinator/restore_election.h"

#include <algorithm>

#include "base/contains.h"

namespace strom::coordinator {

// A replica outside the ISR may have joined it since, or be a deposed leader, whose log is longer but lacks
// acknowledged rows. Unless its log was compared, it leads only if the disks of the whole ISR are gone.
ServerId elect_after_restore(const BucketState& bucket, const ReplicaLogs& logs) {
  const std::vector<ServerId>& in_sync = bucket.leadership.unclean;
  const auto is_intact = [&](ServerId server) {
    return logs.contains(server) && !logs.at(server).incomplete;
  };
  const bool isr_has_rows = std::ranges::any_of(in_sync, [&](ServerId server) {
    return is_intact(server) && logs.at(server).offset > model::Offset(0);
  });
  std::vector<ServerId> candidates = bucket.replicas;
  std::erase_if(candidates, [&](ServerId server) {
    return !is_intact(server) ||
           (isr_has_rows && !contains(in_sync, server) && !logs.at(server).superseded.has_value());
  });
  const ServerId best = best_log(bucket, candidates, logs, Elector::kCoordinator);
  if (best == model::kNoServer) return best;
  const model::Offset kept =
      std::max(logs.at(best).offset, bucket.remote_log ? bucket.remote_log->end : model::Offset(0));
  const auto may_have_more = [&](const auto& log) {
    return log.second.incomplete && (!isr_has_rows || log.second.offset > kept);
  };
  return std::ranges::any_of(logs, may_have_more) ? model::kNoServer : best;
}

}  // namespace strom::coordinator
