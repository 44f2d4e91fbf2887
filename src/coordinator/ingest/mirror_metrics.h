// MirrorMetrics: the series that only a mirror has, for the pipeline and for its targets. Lives on: the
// coordinator's loop.
#pragma once

#include <map>

#include "base/metrics.h"
#include "model/pipeline_status.h"

namespace strom::coordinator {

// Of one pipeline. The totals cover the other targets too.
inline constexpr size_t kMaxTargetsWithMetrics = 250;

class MirrorMetrics {
 public:
  explicit MirrorMetrics(const MetricScope& pipeline);
  void take(const model::PipelineStatus& status);

 private:
  struct Target {
    explicit Target(const MetricScope& scope);
    Gauge lag, lag_records, copied, ready, promoted, late;
  };

  void take_targets(const model::PipelineStatus& status);

  const MetricScope scope_;
  Gauge targets_, ready_, promoted_, late_, gaps_;
  Gauge copied_groups_, moved_groups_, split_groups_, failed_groups_, groups_failing_;
  Gauge versions_, skipped_versions_, schemas_failing_;
  std::map<std::string, Target> by_target_;
};

}  // namespace strom::coordinator
