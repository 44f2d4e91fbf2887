// What the coordinator needs of `strom-lake`, the executable that reads and writes lake tables. Implemented
// with child processes by the binary, and by a fake in tests. Lives on: the coordinator's loop. Upstream
// counterpart: lake/lakestorage/LakeCatalog.
#pragma once

#include <map>
#include <string>

#include "async/deadline.h"
#include "async/task.h"
#include "coordinator/event.h"

namespace strom::coordinator {

// One call of the lake catalog.
struct LakeOperation {
  enum class Kind : uint8_t {
    kCreate,  // or resume with an existing lake table
    kAlter,   // apply changed properties and added columns
    kCheck,   // fail unless the lake table could take the new columns
    kEvolve,  // bring the lake table's columns to those of `ddl.descriptor`, which is committed
  };
  // The table as the metadata store has it: with the schema of `ddl.previous`, else of `ddl.descriptor`.
  struct Table {
    TableId id;
    Timestamp created;
    model::SchemaId schema_id;
    bool tiered = false;                              // it has a registered snapshot
    std::map<int32_t, std::string> first_names = {};  // kCreate: by column ID, including dropped columns
  };
  Kind kind = Kind::kCreate;
  LakeDdl ddl;
  std::optional<Table> table = std::nullopt;  // absent during CREATE TABLE
};

class LakePort {
 public:
  virtual ~LakePort() = default;
  // Creates or alters a lake table. Idempotent. After a timeout the outcome is unknown.
  virtual async::Task<Status> apply(LakeOperation operation, model::Properties options,
                                    async::Deadline deadline) = 0;
  // Runs a tiering worker against `server` (host:port) until it exits or `stop` ends it. Returns why it
  // ended.
  virtual async::Task<std::string> run_worker(std::string server, model::Properties options,
                                              async::StopSource& stop) = 0;
};

}  // namespace strom::coordinator
