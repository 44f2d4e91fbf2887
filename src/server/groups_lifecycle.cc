#include "server/groups_lifecycle.h"

#include "server/groups/group_apis.h"
#include "server/groups/group_metrics.h"
#include "server/shard.h"

namespace strom::server {

void serve_groups(Shard& shard, const Options& options, MetricRegistry& metrics) {
  shard.groups = std::make_shared<GroupShard>(*shard.services, options, shard.peers, shard.dispatcher);
  GroupShard& groups = *shard.groups;
  shard.tablet->shared.groups = &groups;
  serve_group_apis(shard.dispatcher, groups);
  if (shard.services->shard() != 0) return;
  const auto max_groups = static_cast<size_t>(options.get(option::kMetricsMaxGroups));
  groups.metrics = std::make_shared<GroupMetrics>(groups, max_groups, metrics);
  groups.scope.spawn(groups.metrics->run());
}

void request_groups_stop(Shard& shard) {
  if (shard.groups != nullptr) shard.groups->scope.request_stop();
}

async::Task<void> stop_groups(Shard& shard) {
  if (shard.groups != nullptr) co_await shard.groups->scope.stop();
}

}  // namespace strom::server
