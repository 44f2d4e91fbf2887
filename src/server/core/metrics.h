// Metrics of the tablet server and of the coordinator as a whole, with Fluss's names. Set from the home
// shard.
#pragma once

#include <vector>

#include "base/metrics.h"
#include "base/result.h"
#include "coordinator/coordinator.h"

namespace strom::server {

struct TabletMetrics {
  explicit TabletMetrics(const MetricScope& server)
      : replicas(server.gauge("replicaCount", "Number of online replicas on this server.")),
        leaders(server.gauge("leaderCount", "Number of leader replicas on this server.")),
        offline(server.gauge("offlineReplicaCount",
                             "Number of offline replicas on this server; the server log gives the reason.")),
        under_replicated(server.gauge(
            "underReplicated", "Number of leader replicas whose ISR is smaller than the replica set.")),
        under_min_isr(
            server.gauge("underMinIsr", "Number of leader replicas whose ISR is below the minimum size.")),
        at_min_isr(
            server.gauge("atMinIsr", "Number of leader replicas whose ISR is exactly the minimum size.")),
        writers(server.gauge("writerIdCount", "Number of idempotent writer IDs tracked by the logs.")),
        log_bytes(server.gauge("logSize", "Total size of all log segments, in bytes.")),
        damaged(server.gauge("damagedSegmentCount",
                             "Number of log segments that are not served because they are corrupt.")),
        buffered_bytes(
            server.gauge("preWriteBufferBytes",
                         "Bytes in KV pre-write buffers, waiting for the high watermark or the KV store.")),
        max_pressure(
            server.gauge("kvBackpressureMaxPressure",
                         "Highest write backpressure of any KV store, 0 to 1; at 1 puts are rejected.")),
        refused_puts(
            server.gauge("kvBackpressureRejectionsTotal", "Number of puts rejected by write backpressure.")),
        scrubbed(
            server.rate("scrubBytesPerSecond",
                        "Bytes of closed segments and SST files that the scrubber checked for corruption.")),
        orphans(server.gauge("orphanedLogCount", "Number of logs of dropped tables in orphaned.logs.")),
        open_files(server.gauge("openSegmentFileCount", "Number of open log segment and KV store files.")),
        state_buffers(server.gauge("rocksdbMemTableMemoryUsageTotal",
                                   "Memory used by the memtables of all KV stores, in bytes.")),
        state_cache(server.gauge("rocksdbBlockCacheMemoryUsageTotal",
                                 "Memory used by the RocksDB block cache, in bytes.")),
        cached_rows(server.gauge("rowCacheMemoryUsageTotal", "Memory used by the KV row cache, in bytes.")) {}

  Gauge replicas;
  Gauge leaders;
  Gauge offline;
  Gauge under_replicated;
  Gauge under_min_isr;
  Gauge at_min_isr;
  Gauge writers;
  Gauge log_bytes;
  Gauge damaged;
  Gauge buffered_bytes;
  Gauge max_pressure;
  Gauge refused_puts;
  Rate scrubbed;
  Gauge orphans;
  Gauge open_files;
  Gauge state_buffers;
  Gauge state_cache;
  Gauge cached_rows;
};

// Of the disks that data directories are on.
struct DiskMetrics {
  explicit DiskMetrics(const MetricScope& server)
      : used(server.gauge("diskUsageRatio", "Usage of the fullest data disk, 0 to 1.")),
        locked(server.gauge("diskWriteLocked",
                            "1 while client writes are rejected because a disk is full, else 0.")),
        evicted(server.counter(
            "diskEvictedBytesTotal",
            "Bytes of uploaded log segments that were deleted early, because a disk was filling up.")) {}

  Gauge used;
  Gauge locked;
  Counter evicted;
};

// Of one data directory, which the label `directory` names.
struct DirectoryMetrics {
  explicit DirectoryMetrics(const MetricScope& directory)
      : offline(directory.gauge(
            "dataDirectoryOffline",
            "1 if the data directory is offline after a failed write or fsync, or since startup, else 0.")),
        used(directory.gauge("dataDirectoryUsageRatio",
                             "Disk usage of the data directory's file system, 0 to 1.")) {}

  Gauge offline;
  Gauge used;
};

// Parts of requests, one for each bucket, of all tables together.
struct BucketRequests {
  template <class T>
  void count(const std::vector<Result<T>>& outcomes) const {
    total.add(static_cast<int64_t>(outcomes.size()));
    for (const auto& outcome : outcomes) {
      if (!outcome.ok()) failed.add();
    }
  }
  Rate total;
  Rate failed;
};

// What clients ask of primary-key tables.
struct RowRequests {
  RowRequests() = default;  // counts for nobody
  explicit RowRequests(const MetricScope& table)
      : put_kv{table.rate("totalPutKvRequestsPerSecond", "Number of put requests, counted per bucket."),
               table.rate("failedPutKvRequestsPerSecond",
                          "Number of failed put requests, counted per bucket.")},
        lookup{table.rate("totalLookupRequestsPerSecond", "Number of lookup requests, counted per bucket."),
               table.rate("failedLookupRequestsPerSecond",
                          "Number of failed lookup requests, counted per bucket.")},
        prefix_lookup{table.rate("totalPrefixLookupRequestsPerSecond",
                                 "Number of prefix lookup requests, counted per bucket."),
                      table.rate("failedPrefixLookupRequestsPerSecond",
                                 "Number of failed prefix lookup requests, counted per bucket.")} {}

  BucketRequests put_kv;
  BucketRequests lookup;
  BucketRequests prefix_lookup;
};

struct CoordinatorMetrics {
  explicit CoordinatorMetrics(const MetricScope& coordinator)
      : leads(coordinator.gauge("activeCoordinatorCount", "1 on the active coordinator, else 0.")),
        servers(
            coordinator.gauge("activeTabletServerCount",
                              "Number of registered tablet servers, except those known to have crashed.")),
        missing_servers(coordinator.gauge("missingTabletServerCount",
                                          "Number of tablet servers that hold replicas but are not active.")),
        under_replicated(coordinator.gauge("underReplicatedBucketCount",
                                           "Number of buckets with a leader whose ISR lacks a replica.")),
        tables(coordinator.gauge("tableCount", "Number of tables.")),
        partitions(coordinator.gauge("partitionCount", "Number of partitions in all tables.")),
        buckets(coordinator.gauge("bucketCount", "Number of buckets in all tables and partitions.")),
        offline_buckets(coordinator.gauge("offlineBucketCount", "Number of leaderless buckets.")),
        lost_buckets(coordinator.gauge(
            "lostBucketCount", "Number of buckets that are leaderless because all ISR members lost data.")),
        pending_leaders(
            coordinator.gauge("pendingLeaderActivationCount",
                              "Number of buckets whose new leader has not yet acknowledged its leadership.")),
        kv_leaders(
            coordinator.gauge("kvLeaderReplicaCount", "Number of leader replicas of primary-key tables.")),
        events(coordinator.gauge("eventQueueSize", "Number of events in the coordinator's event queue.")),
        to_delete(coordinator.gauge("replicasToDeleteCount",
                                    "Number of replicas of dropped tables and partitions pending deletion.")),
        snapshots(coordinator.gauge("numKvSnapshots", "Number of retained KV snapshots.")),
        snapshot_bytes(coordinator.gauge("remoteKvSize",
                                         "Size of the retained KV snapshots in remote storage, in bytes.")),
        leases(coordinator.gauge("kvSnapshotLeaseCount", "Number of KV snapshot leases.")),
        leased(coordinator.gauge("leasedKvSnapshotCount",
                                 "Number of leased KV snapshots, counted once per lease.")),
        garbage(coordinator.gauge("remoteGarbageCount",
                                  "Number of expired snapshots, leases and dropped tables whose remote files "
                                  "are pending deletion.")) {}

  // A coordinator that does not lead knows of no tables.
  void take(const coordinator::Coordinator& coordinator) const;

  Gauge leads;
  Gauge servers;
  Gauge missing_servers;
  Gauge under_replicated;
  Gauge tables;
  Gauge partitions;
  Gauge buckets;
  Gauge offline_buckets;
  Gauge lost_buckets;
  Gauge pending_leaders;
  Gauge kv_leaders;
  Gauge events;
  Gauge to_delete;
  Gauge snapshots;
  Gauge snapshot_bytes;
  Gauge leases;
  Gauge leased;
  Gauge garbage;
};

}  // namespace strom::server
