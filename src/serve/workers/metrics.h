// The metrics of a pool of query workers. Any thread.
#pragma once

#include "base/metrics.h"

namespace strom::serve {

struct WorkerMetrics {
  WorkerMetrics() = default;
  explicit WorkerMetrics(const MetricScope& scope)
      : running(scope.gauge("running_statements", "SQL statements that a query worker runs.")),
        queued(scope.gauge("queued_statements", "SQL statements that wait for a query worker.")),
        oldest_start(
            scope.gauge("oldest_statement_start_seconds",
                        "When the oldest running SQL statement got its query worker, in seconds since "
                        "the epoch, or 0.")),
        idle_workers(scope.gauge("idle_workers", "Query workers without a statement.")),
        started_workers(scope.counter("started_workers_total", "Query workers that were started.")),
        refused(scope.counter("refused_statements_total",
                              "SQL statements that failed because the queue was full or timed out.")),
        cancelled(scope.counter("cancelled_statements_total",
                                "SQL statements that ended early, by a cancellation, a disconnect or a time "
                                "limit.")) {}

  Gauge running;
  Gauge queued;
  Gauge oldest_start;
  Gauge idle_workers;
  Counter started_workers;
  Counter refused;
  Counter cancelled;
};

}  // namespace strom::serve
