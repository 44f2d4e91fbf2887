// The process_* metrics that Prometheus client libraries export, and the version. Any thread.
#pragma once

#include <cstdint>
#include <memory>

#include "base/metrics.h"

namespace strom::server {

// They are exported while the result is held. Not for simulated servers, which share a process.
std::shared_ptr<const MetricCollector> export_process_metrics(MetricRegistry& registry, int64_t started_ms);

}  // namespace strom::server
