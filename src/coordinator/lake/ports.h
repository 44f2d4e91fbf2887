// What the coordinator needs of `strom-lake`, the executable that reads and writes lake tables. Implemented
// with child processes by the binary, and by a fake in tests. Lives on: the coordinator's loop. Upstream
// counterpart: lake/lakestorage/LakeCatalog.
#pragma once

#include <string>

#include "async/deadline.h"
#include "async/task.h"
#include "coordinator/event.h"

namespace strom::coordinator {

class LakePort {
 public:
  virtual ~LakePort() = default;
  // Creates or alters a lake table. Idempotent. After a timeout the outcome is unknown.
  virtual async::Task<Status> apply(LakeDdl ddl, model::Properties options, async::Deadline deadline) = 0;
  // Runs a tiering worker against `server` (host:port) until it exits or `stop` ends it. Returns why it
  // ended.
  virtual async::Task<std::string> run_worker(std::string server, model::Properties options,
                                              async::StopSource& stop) = 0;
};

}  // namespace strom::coordinator
