// What the coordinator needs of `strom-lake` for ingest. The binary implements it with child processes. Lives
// on: the coordinator's loop. Protocol: docs/formats/pipelines.md.
#pragma once

#include "async/deadline.h"
#include "async/task.h"
#include "model/pipeline.h"

namespace strom::coordinator {

// Both calls add the login to the job's options.
class IngestPort {
 public:
  virtual ~IngestPort() = default;
  // Runs `ingest-check`, `ingest-drop` or `ingest-paused`. A timeout or a crash is an error in the result.
  virtual async::Task<model::IngestJobResult> run_ingest_job(std::string subcommand, model::IngestJob job,
                                                             async::Deadline deadline) = 0;
  // Runs a worker until it exits or `stop` ends it. Returns why it ended.
  virtual async::Task<std::string> run_ingest_worker(model::IngestJob job, async::StopSource& stop) = 0;
};

}  // namespace strom::coordinator
