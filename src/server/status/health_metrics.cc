#include "server/status/health_metrics.h"

namespace strom::server {

HealthMetrics::HealthMetrics(const MetricRegistry& registry, const Options& options)
    : scope_(registry.scope("strom")),
      check_time_(scope_.gauge("health_check_time_seconds",
                               "Unix time of the last health check; 0 while another server reports health.")),
      backup_max_lag_(scope_.gauge("backup_max_lag_seconds",
                                   "Value of strom.backup.max-lag, in seconds; 0 without backups.")) {
  if (!options.get(option::kBackupDir).empty())
    backup_max_lag_.set(std::chrono::duration<double>(options.get(option::kBackupMaxLag)).count());
  withdraw();
}

void HealthMetrics::publish(const proto::GetClusterStatusResponse& health, model::Timestamp now) {
  // One series always exists, so that a sum over a healthy cluster is 0 instead of empty.
  std::map<MetricLabels, int> counts;
  counts[{{"code", "no_coordinator"}, {"severity", "red"}}] = 0;
  for (const auto& [labels, gauge] : issues_) counts[labels] = 0;
  for (const proto::PbHealthIssue& issue : health.issues())
    ++counts[{{"code", issue.code()}, {"severity", issue.severity()}}];
  for (const auto& [labels, count] : counts) {
    issues_[labels] = scope_.child("health", labels)
                          .gauge("issues", "Number of issues that `strom cluster health` would list.");
    issues_[labels].set(count);
  }
  check_time_.set(static_cast<double>(now.value) / 1000);
}

}  // namespace strom::server
