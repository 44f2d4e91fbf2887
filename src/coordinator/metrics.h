// How long events wait for the coordinator, and how long it works on them. With Fluss's names.
#pragma once

#include "base/metrics.h"

namespace strom::coordinator {

struct EventMetrics {
  EventMetrics() = default;  // counts for nobody
  explicit EventMetrics(const MetricScope& event)
      : waited_ms(event.distribution(
            "eventQueueTimeMs", "Time that events wait in the coordinator's event queue, in milliseconds.")),
        worked_ms(event.distribution(
            "eventProcessingTimeMs",
            "Time from dequeuing an event to committing it to the metadata store, in milliseconds.")) {}

  Distribution waited_ms;
  Distribution worked_ms;
};

}  // namespace strom::coordinator
