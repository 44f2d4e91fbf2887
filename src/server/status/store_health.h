// The metadata store in a server's status, the cluster's health and the metrics. Nothing here asks the store,
// so all of it works during an outage. Lives on: the home shard.
#pragma once

#include "async/scope.h"
#include "base/metrics.h"
#include "metastore/metastore.h"
#include "rpc/proto/status.pb.h"

namespace strom::server {

proto::PbMetadataStore describe_store(const metastore::Metastore& store);

// Adds the issues of the response's metadata_store. It must be called after add_server_issues().
void add_store_issues(proto::GetClusterStatusResponse& response);

// Keeps the store's metrics current until the scope stops.
async::Task<void> export_store_metrics(const metastore::Metastore& store, MetricScope metrics,
                                       async::TaskScope& scope);

}  // namespace strom::server
