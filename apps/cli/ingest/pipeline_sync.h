// strom ingest sync: waits until the state that a pipeline's source has now is in its tables.
#pragma once

#include "cli/session.h"
#include "model/pipeline_status.h"

namespace strom::app {

struct SyncLimits {
  Millis failing;               // how long the pipeline may fail without progress
  std::optional<Millis> total;  // absent: as long as it takes
};

// Applies the limits to a wait that begins when this object is made.
class PipelineWait {
 public:
  PipelineWait(Session& session, SyncLimits limits) : session_(session), limits_(limits) {}
  // Fails with kRequestTimeOut once a limit is exceeded. `rows` grows while the pipeline makes progress.
  Status check(const model::PipelineStatus& status, int64_t rows);

 private:
  using Time = std::chrono::nanoseconds;
  Time now() const { return Time(session_.runtime().clock().monotonic_ns()); }

  Session& session_;
  const SyncLimits limits_;
  const Time began_ = now();
  Time last_error_ = began_;
  std::optional<Time> failing_since_;
  int64_t most_rows_ = 0;
};

// Returns the share of the first copy that is done, if that is known.
std::optional<double> copied_share(const model::PipelineStatus& status);
// Sends a change for which the coordinator checks the source.
async::Task<Result<model::IngestJobResult>> send_checked_change(Session& session,
                                                                model::PipelineChange change,
                                                                async::Deadline deadline);

// Shows the progress on a terminal. Returns the status at the end, or why the state cannot arrive.
Result<model::PipelineStatus> await_pipeline(Session& session, const std::string& name,
                                             model::PipelineSync wait, SyncLimits limits);

}  // namespace strom::app
