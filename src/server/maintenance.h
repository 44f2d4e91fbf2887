// Maintenance: what a tablet server does by the clock: watermarks and recovery points are written down,
// followers that lag are no longer in sync, silent writers are forgotten, old segments and orphans deleted,
// closed segments checked, the disks watched, metrics taken. Lives on: the home shard; reaches the others
// through the shards. Upstream counterpart: the schedulers of LogManager and ReplicaManager.
#pragma once

#include "base/metrics.h"
#include "base/options.h"
#include "server/core/context.h"
#include "server/core/metrics.h"
#include "server/storage/disk_watch.h"
#include "server/storage/scrubber.h"

namespace strom::server {

class Maintenance {
 public:
  // All outlive it. `options` may change: what is altered counts from the next round on.
  Maintenance(const Services& services, log::DataDirectories& directories, kv::Stores& stores,
              const Options& options, MetricRegistry& metrics);
  // `checkpointed` is called each time that all shards have noted their high watermarks.
  void start(rpc::Channel& coordinator, std::function<void()> checkpointed);
  // To be called when a data directory has gone offline: others shall lead its buckets.
  void directory_failed() {
    scope_.spawn(check_logs());
    disks_.look();
  }
  async::Task<void> stop() { return scope_.stop(); }

 private:
  using Round = async::Task<void> (Maintenance::*)();
  async::Task<void> repeat(async::Duration interval, Round round);
  async::Task<void> write_watermarks();
  async::Task<void> write_recovery_points();
  async::Task<void> check_logs();
  async::Task<void> review_in_sync();
  async::Task<void> expire_writers();
  async::Task<void> expire_segments();
  async::Task<void> purge_stores();
  async::Task<void> expire_scanners();
  async::Task<void> remove_orphans();
  async::Task<void> flush_idle_states();
  async::Task<void> rebalance_row_caches();
  async::Task<void> sample_metrics();
  async::Task<void> load_schemas();
  async::Task<void> claim_topic_names();

  const Services& services_;
  log::DataDirectories& directories_;
  kv::Stores& stores_;
  const Options& options_;
  MetricRegistry& metrics_;
  TabletMetrics tablet_metrics_;
  DiskWatch disks_;
  Scrubber scrubber_;
  std::function<void()> checkpointed_;
  async::TaskScope scope_;
};

}  // namespace strom::server
