// What the command line says about missing servers and unhealthy buckets. Against Fluss servers, which lack
// the status APIs, the commands print only what Fluss's APIs give.
#pragma once

#include "cli/output/listing.h"
#include "cli/session.h"
#include "client/status.h"

namespace strom::app {

// Runs the task that `make(StatusClient&, Deadline)` makes, for at most `limit` and the session's timeout.
template <class F>
auto ask_status(Session& session, F make, async::Duration limit = std::chrono::seconds(15)) {
  client::StatusClient status(session.connection());
  return session.run([&](async::Deadline deadline) {
    return make(status, deadline.earlier(session.connection().loop().now() + limit));
  });
}
Result<client::ClusterOverview> cluster_overview(Session& session);

// `strom cluster status`.
Status print_cluster_status(Output output, Session& session);
// `strom cluster health`. Returns the colour.
Result<std::string> print_cluster_health(Output output, Session& session);

// The table's unhealthy buckets, after a warning about them on stderr. Empty if the cluster cannot tell.
std::vector<client::BucketStatus> warn_of_unhealthy_buckets(const model::TablePath& table, Session& session);

}  // namespace strom::app
