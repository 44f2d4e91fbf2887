// What replicas count while they copy each other, for all of a server together, with Fluss's names. Any
// thread. Upstream counterpart: server/metrics/group/TabletServerMetricGroup.
#pragma once

#include "base/metrics.h"

namespace strom::replica {

struct ReplicationMetrics {
  ReplicationMetrics() = default;  // counts for nobody
  explicit ReplicationMetrics(const MetricScope& server)
      : bytes_in(server.rate("replicationBytesInPerSecond",
                             "Bytes that followers on this server fetched from leaders.")),
        bytes_out(server.rate("replicationBytesOutPerSecond",
                              "Bytes that leaders on this server sent to followers.")),
        isr_expands(server.rate("isrExpandsPerSecond", "Number of ISR expansions.")),
        isr_shrinks(
            server.rate("isrShrinksPerSecond", "Number of ISR shrinks requested by leaders on this server.")),
        failed_isr_updates(
            server.rate("failedIsrUpdatesPerSecond",
                        "Number of ISR updates that failed or that the coordinator rejected.")) {}

  Rate bytes_in;
  Rate bytes_out;
  Rate isr_expands;
  Rate isr_shrinks;
  Rate failed_isr_updates;
};

}  // namespace strom::replica
