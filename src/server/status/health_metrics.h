// HealthMetrics: the issues of the last health check, as metrics for the rules in deploy/prometheus.
// Lives on: the home shard.
#pragma once

#include "base/metrics.h"
#include "base/options.h"
#include "model/ids.h"
#include "rpc/proto/status.pb.h"

namespace strom::server {

class HealthMetrics {
 public:
  HealthMetrics(const MetricRegistry& registry, const Options& options);

  // Replaces the counts. The series of a resolved issue stays, with the value 0.
  void publish(const proto::GetClusterStatusResponse& health, model::Timestamp now);
  // Sets all counts to 0, because another server reports the cluster's health.
  void withdraw() { publish({}, model::Timestamp(0)); }

 private:
  MetricScope scope_;
  Gauge check_time_;
  Gauge backup_max_lag_;
  std::map<MetricLabels, Gauge> issues_;
};

}  // namespace strom::server
