// LogSurvey: asks the replicas of leaderless buckets what their logs hold, for best_log.h to rank them.
// Lives on: the coordinator's loop. Fluss has no counterpart.
#pragma once

#include "async/scope.h"
#include "coordinator/best_log.h"

namespace strom::coordinator {

// The references outlive it.
struct LogSurvey {
  const State& state;
  ControlClient& control;
  async::TaskScope& scope;

  // The result lacks the replicas that did not answer every question.
  async::Task<std::map<TableBucket, ReplicaLogs>> ask(std::vector<TableBucket> buckets) const;
  // Shortens each incomplete log to what is intact. Its server reads the whole log for that.
  async::Task<Status> measure_incomplete(TableBucket name, ReplicaLogs& logs) const;
};

}  // namespace strom::coordinator
