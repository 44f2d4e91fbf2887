// The metrics of the PostgreSQL port. Any thread.
#pragma once

#include "base/metrics.h"

namespace strom::pg {

struct PortMetrics {
  PortMetrics() = default;
  explicit PortMetrics(const MetricScope& scope)
      : sessions(scope.gauge("sessions", "Open sessions of the PostgreSQL port.")),
        refused_connections(scope.counter("refused_connections_total",
                                          "Connections that the PostgreSQL port refused with an error, such "
                                          "as a failed login or its limit.")),
        ended_sessions(scope.counter("terminated_sessions_total",
                                     "Sessions that the PostgreSQL port ended with an error, such as a "
                                     "malformed message or a timeout.")),
        key_queries(scope.counter("key_queries_total",
                                  "Queries that the PostgreSQL port answered by key, without a worker.")),
        worker_queries(
            scope.counter("worker_queries_total", "Queries that the PostgreSQL port passed to a worker.")),
        errors(scope.counter("errors_total", "Statements of the PostgreSQL port that failed.")) {}

  Gauge sessions;
  Counter refused_connections;
  Counter ended_sessions;
  Counter key_queries;
  Counter worker_queries;
  Counter errors;
};

}  // namespace strom::pg
