// Counts the requests to the object store by the operations that providers bill. Any thread.
#pragma once

#include <memory>

#include "base/metrics.h"
#include "objectstore/transport.h"

namespace strom::objectstore {

// Returns `transport` with the counter `object_store_requests_total` in `metrics`. Each retry and each part
// of an upload counts; requests to STS do not.
std::shared_ptr<Transport> count_requests(std::shared_ptr<Transport> transport, const MetricScope& metrics);

}  // namespace strom::objectstore
