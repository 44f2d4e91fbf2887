// What the coordinator needs of `strom-lake`, the executable that reads and writes lake tables. Implemented
// with child processes by the binary, and by a fake in tests. Lives on: the coordinator's loop. Upstream
// counterpart: lake/lakestorage/LakeCatalog.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "async/deadline.h"
#include "async/task.h"
#include "base/bytes.h"
#include "coordinator/event.h"
#include "model/dropped_lake.h"
#include "model/lake_lineage.h"
#include "rpc/client_security.h"

namespace strom::coordinator {

// One call of the lake catalog.
struct LakeOperation {
  enum class Kind : uint8_t {
    kCreate,       // or resume with an existing lake table
    kAlter,        // apply changed properties and added columns
    kCheck,        // fail unless the lake table could take the new columns
    kEvolve,       // bring the lake table's columns to those of `ddl.descriptor`, which is committed
    kCheckSwitch,  // fail unless a new lake table could replace those of `dropped`
  };
  // The table as the metadata store has it: with the schema of `ddl.previous`, else of `ddl.descriptor`.
  struct Table {
    TableId id;
    Timestamp created;
    model::SchemaId schema_id;
    bool tiered = false;                              // it has a registered snapshot
    std::map<int32_t, std::string> first_names = {};  // kCreate: by column ID, including dropped columns
    model::LakeRecord record = {};                    // without offsets
  };
  Kind kind = Kind::kCreate;
  LakeDdl ddl;
  std::optional<Table> table = std::nullopt;                  // absent during CREATE TABLE
  std::optional<model::DroppedLakes> dropped = std::nullopt;  // These give up the name.
};

// One call of the lake catalog for a dropped table.
struct DroppedLakeOperation {
  model::DroppedLakeAction action;
  model::DroppedLakes dropped;
  std::optional<TableId> table;  // It may be absent only for kPurgeOrphan.
};

// Keys of one bucket of a partition that exists only in the lake.
struct LakeLookup {
  std::shared_ptr<const model::TableInfo> table;
  std::string partition;
  model::BucketId bucket;
  std::vector<Slice> keys;
  // The lake must descend from this snapshot, or from a later one of these offsets files.
  std::optional<model::LakeTableNode> registered = std::nullopt;
};
// One for each key, as format::KvValue in the schema of the lookup's table.
using LakeRows = std::vector<std::optional<Slice>>;

// One bucket of a primary-key table in its registered lake snapshot.
struct LakeBucketRead {
  std::shared_ptr<const model::TableInfo> table;
  std::optional<std::string> partition;
  model::BucketId bucket;
  int32_t bucket_count = 0;  // of its partition
  int64_t snapshot = 0;
  std::string offsets_file;  // the name that identifies the snapshot; empty: only its ID does
  // Of a log table: the commit timestamps of the wanted rows, by offset. A row has only its decimal offset as
  // key.
  std::map<int64_t, int64_t> records = {};
};
struct LakeRow {
  Buffer key;
  Buffer value;       // a format::KvValue in the schema of the table
  Timestamp written;  // negative if the lake does not know it
};
using LakePage = std::vector<LakeRow>;
using LakePageSink = std::function<async::Task<Status>(LakePage)>;

class LakePort {
 public:
  virtual ~LakePort() = default;
  // Creates or alters a lake table. Idempotent. After a timeout the outcome is unknown.
  virtual async::Task<Status> apply(LakeOperation operation, model::Properties options,
                                    async::Deadline deadline) = 0;
  // A repeated call completes an interrupted one.
  virtual async::Task<Result<model::DroppedLakeOutcome>> apply_to_dropped(DroppedLakeOperation,
                                                                          model::Properties,
                                                                          async::Deadline) {
    co_return model::DroppedLakeOutcome();
  }
  // What the lake table shows; nothing if this port cannot tell. With `files`, missing files are damage.
  virtual async::Task<Result<std::optional<model::LakeSighting>>> inspect(model::TableInfo, bool /*files*/,
                                                                          model::Properties,
                                                                          async::Deadline) {
    co_return std::optional<model::LakeSighting>();
  }
  // How workers log in to the internal listener. Called before the first one runs.
  virtual void set_login(const rpc::ClientSecurity&) {}
  // Runs a tiering worker against `server` (host:port) until it exits or `stop` ends it. Returns why it
  // ended.
  virtual async::Task<std::string> run_worker(std::string server, model::Properties options,
                                              async::StopSource& stop) = 0;
  // Runs `strom-lake ARGUMENTS`, a scheduled copy of the backup, until it exits or `stop` ends it.
  virtual async::Task<Status> copy_backup(std::vector<std::string> /*arguments*/, model::Properties,
                                          async::StopSource& /*stop*/) {
    co_return Error{ErrorCode::kLakeStorageNotConfigured, "this server cannot run strom-lake"};
  }
  // Reads the newest tiering snapshot; tablet servers call it. kHistoricalPartitionThrottled if a retry may
  // help.
  virtual async::Task<Result<LakeRows>> look_up(LakeLookup lookup, model::Properties, async::Instant) {
    co_return make_error(ErrorCode::kLakeStorageNotConfigured, "this server cannot read lake table {}",
                         lookup.table->path);
  }
  // Gives all rows of the bucket to the sink, and returns the sink's first error. kLakeSnapshotNotExist if
  // the lake cannot be read, for whatever reason.
  virtual async::Task<Status> read_bucket(LakeBucketRead read, model::Properties, LakePageSink) {
    co_return make_error(ErrorCode::kLakeSnapshotNotExist, "this server cannot read lake table {}",
                         read.table->path);
  }
  // Fails running and later lookups and reads, so that a shutdown does not wait for them.
  virtual void stop_lookups() {}
};

}  // namespace strom::coordinator
