// TableMetrics: samples the shards' counters every few seconds, applies the cardinality limits, and publishes
// the result. A scrape renders the last sample and never waits for a shard. Lives on: the home shard.
#pragma once

#include <deque>
#include <map>
#include <mutex>

#include "base/metrics.h"
#include "base/options.h"
#include "server/status/table_series.h"

namespace strom::server {

// Up to `limit` leaders. Tables take turns, and each gives its newest partitions first.
std::vector<const ReplicaSample*> exported_buckets(const std::vector<ReplicaSample>& replicas, size_t limit);

class TableMetrics {
 public:
  // `services` outlives it.
  TableMetrics(const Services& services, const Options& options, MetricRegistry& registry);
  void start() { scope_.spawn(run()); }
  async::Task<void> stop() { return scope_.stop(); }

 private:
  struct Published {
    std::mutex mutex;
    std::shared_ptr<const TrafficSeries> series;
  };
  struct History {
    UploadTotals uploads;
    std::deque<RatedCounts> counts{RatedCounts()};  // of the last minute, oldest first
    bool warned_of_misrouted_keys = false;
  };
  // A bucket's write latencies before the window that is shown, and before the one that is filling.
  struct LatencyWindow {
    replica::LatencyHistogram shown_from;
    replica::LatencyHistogram filling_from;
    size_t sample = 0;  // the last one that exported the bucket
  };

  async::Task<void> run();
  void publish(const ServerSample& sample);
  void count_uploads(const ServerSample& sample);
  void warn_of_misrouted_keys(const ServerSample& sample);
  replica::LatencyHistogram recent_latencies(const ReplicaSample& replica);
  void add_buckets(const ServerSample& sample, TrafficSeries& series);
  std::string labels_of(const model::TablePath& table) const;

  const Services& services_;
  const std::string server_label_;
  const size_t max_tables_;
  const size_t max_buckets_;
  const std::shared_ptr<Published> published_ = std::make_shared<Published>();
  std::shared_ptr<const MetricCollector> collector_;
  History server_;
  std::map<model::TableId, History> tables_;
  std::map<model::TableBucket, UploadTotals> uploads_;  // at the last sample
  std::map<model::TableBucket, LatencyWindow> windows_;
  size_t samples_ = 0;
  async::TaskScope scope_;
};

}  // namespace strom::server
