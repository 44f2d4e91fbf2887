#include "coordinator/restore_election.h"

#include <algorithm>

#include "coordinator/best_log.h"

namespace strom::coordinator {

namespace {

// Ties go to the preferred replica.
ServerId best_intact_log(const BucketState& bucket, std::vector<ServerId> among,
                         const std::map<ServerId, LogEnd>& ends) {
  std::erase_if(among, [&](ServerId server) { return ends.contains(server) && ends.at(server).incomplete; });
  return best_log(bucket, among, ends, Elector::kCoordinator);
}

}  // namespace

// A replica outside the ISR may be a deposed leader, whose log is longer but lacks acknowledged rows. It
// leads only if the disks of the whole ISR are gone.
ServerId elect_after_restore(const BucketState& bucket, const std::map<ServerId, LogEnd>& ends, bool waited) {
  const auto have_reported = [&](const std::vector<ServerId>& servers) {
    return std::ranges::all_of(servers, [&](ServerId server) { return ends.contains(server); });
  };
  const std::vector<ServerId>& in_sync = bucket.leadership.unclean;
  const ServerId best = best_intact_log(bucket, in_sync, ends);
  if (best != model::kNoServer && ends.at(best).offset > model::Offset(0))
    return waited || have_reported(in_sync) ? best : model::kNoServer;
  // An incomplete log may be the only copy, which an empty leader would replace.
  const bool has_incomplete =
      std::ranges::any_of(ends, [](const auto& end) { return end.second.incomplete; });
  return have_reported(bucket.replicas) && !has_incomplete ? best_intact_log(bucket, bucket.replicas, ends)
                                                           : model::kNoServer;
}

}  // namespace strom::coordinator
