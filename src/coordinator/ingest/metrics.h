// PipelineMetrics: the series of one ingest pipeline, which exist while this object does. Lives on: the
// coordinator's loop.
#pragma once

#include <optional>

#include "base/metrics.h"
#include "coordinator/ingest/mirror_metrics.h"
#include "model/pipeline_status.h"

namespace strom::coordinator {

class PipelineMetrics {
 public:
  explicit PipelineMetrics(const MetricScope& scope);
  void take(const model::PipelineStatus& status);

 private:
  Gauge lag_, lag_records_, lagging_, retained_, failing_, paused_, stopped_tables_, copying_tables_;
  Gauge copied_, changes_, dead_letters_, nulled_, failures_;
  Gauge unverified_tables_, differing_tables_, repaired_;
  const MetricScope scope_;
  std::optional<MirrorMetrics> mirror_;
};

}  // namespace strom::coordinator
