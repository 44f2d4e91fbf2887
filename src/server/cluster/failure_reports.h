// FailureReports: tells the coordinator which replicas this server can't serve any more, so that others lead,
// and the server is asked again later. One STROM_REPLICAS_FAILED at a time, with all that failed since the
// last one, until it is answered. Lives on: the home shard. Upstream has no counterpart.
#pragma once

#include <map>

#include "async/runtime.h"
#include "async/scope.h"
#include "base/log_gate.h"
#include "replica/replica_set.h"
#include "rpc/channel.h"

namespace strom::server {

class FailureReports {
 public:
  // `runtime` and `coordinator` outlive it.
  FailureReports(async::Runtime& runtime, rpc::Channel& coordinator, model::ServerId server,
                 model::Incarnation incarnation)
      : runtime_(runtime),
        coordinator_(coordinator),
        server_(server),
        incarnation_(incarnation),
        scope_(runtime.loop(0)) {}

  // Any thread.
  void add(replica::ReplicaFailure failure);
  // What was not told by then is not told.
  async::Task<void> stop() { return scope_.stop(); }

 private:
  using Failures = std::map<model::TableBucket, replica::ReplicaFailure>;

  async::Task<void> send();
  async::Task<Status> send(const Failures& failures);

  async::Runtime& runtime_;
  rpc::Channel& coordinator_;
  const model::ServerId server_;
  const model::Incarnation incarnation_;
  Failures waiting_;
  bool sending_ = false;
  LogGate unanswered_;
  async::TaskScope scope_;
};

}  // namespace strom::server
