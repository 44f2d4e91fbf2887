// GroupMetrics: samples the groups that this server coordinates, and exports their lag. A scrape renders the
// last sample. Sampling also starts the coordinators of buckets that no client has used since their election,
// so that their sessions and offsets expire. Lives on: the home shard.
#pragma once

#include <mutex>

#include "base/metrics.h"
#include "server/groups/group_shard.h"

namespace strom::server {

class GroupMetrics {
 public:
  // `shard` outlives it. At most `max_groups` groups, and ten times as many of their tables, are exported.
  GroupMetrics(GroupShard& shard, size_t max_groups, MetricRegistry& registry);

  // Runs until the shard's scope stops.
  async::Task<void> run();

 private:
  struct Published {
    std::mutex mutex;
    std::string text;
  };

  async::Task<void> sample();

  GroupShard& shard_;
  const size_t max_groups_;
  const std::shared_ptr<Published> published_ = std::make_shared<Published>();
  std::shared_ptr<const MetricCollector> collector_;
};

}  // namespace strom::server
