// LakeClient: the calls of tiering workers, union readers and `strom lake`. Calls are retried like those of
// Admin. src/lake/README.md describes the protocol. Lives on: the connection's loop. Upstream counterparts:
// client/admin/Admin, flink/tiering.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/connection.h"
#include "model/lake_lineage.h"
#include "model/lake_removal.h"
#include "model/lake_snapshot.h"
#include "model/table_info.h"

namespace strom::client {

// A table that the coordinator has assigned to a worker for one round.
struct TieringClaim {
  model::TableId table;
  model::TablePath path;
  model::CoordinatorEpoch coordinator_epoch;
  int64_t tiering_epoch = 0;
  model::RemovalOrderPtr removal = nullptr;  // that the round is to carry out
};

struct TieringHeartbeat {
  struct Finished {
    TieringClaim claim;
    bool more = false;  // the round ended early: the table is due again at once
    std::optional<model::LakeTableSize> size = std::nullopt;
  };
  struct Failed {
    TieringClaim claim;
    std::string error;
  };
  // Not empty. The supervised worker must use the name in its option `strom.lake.worker-name`.
  std::string worker;
  std::vector<TieringClaim> running = {};
  std::vector<Finished> finished = {};
  std::vector<Failed> failed = {};
  bool request_table = false;
  // The worker promises to run an assigned round only after an empty heartbeat has succeeded.
  bool asks_for_permits = false;
};

struct TieringHeartbeatResponse {
  std::optional<TieringClaim> assigned;
  // Claims of the request that are no longer valid: kInvalidCoordinator, kFencedTieringEpoch, kTableNotExist.
  std::map<model::TableId, Error> rejected;
};

struct LakeCommit {
  model::TablePath path;
  model::TableId table;
  int64_t snapshot_id = 0;
  std::string offsets_path;  // from prepare(), or the `fluss-offsets` property of a lake snapshot
  // Fluss servers notify tablet servers only of these. Strom reads the file instead, so it may be empty.
  model::LakeOffsets offsets = {};
};

struct LakePrepareOptions {
  // From the record that was read before the logs: fails the commit if a bucket has accepted a loss since.
  std::optional<int64_t> losses = std::nullopt;
  bool is_repair = false;           // replaces the registered offsets, even with lower ones
  bool has_lake_only_rows = false;  // the snapshot has rows that the servers do not
  // kFencedTieringEpoch unless the removal's client still waits.
  std::optional<model::RemovedRows> removed = std::nullopt;
  // The snapshot is the one commit of the refill with this count, and removes so many rows.
  int64_t refill = 0;
  int64_t refill_rows = 0;
};

struct LakeTableStatus {
  model::TablePath path;
  model::TableId table;
  std::string format;    // "paimon", "iceberg", "lance"
  std::string location;  // of the warehouse; the catalog's URI if it has none
  model::TieringState state = model::TieringState::kScheduled;
  Millis freshness{0};
  std::optional<int64_t> snapshot_id;
  std::optional<model::Timestamp> commit_time;
  // The members below are reset by a coordinator failover, except for the offsets.
  std::optional<model::Timestamp> round_time;  // of the last successful round, with or without a commit
  model::LakeOffsets offsets;
  std::string worker;  // of the current or last round
  std::string error;   // of the last failed round; kept after later successes
  std::optional<model::Timestamp> error_time;
  int32_t failures = 0;  // consecutive; 0 if the last round succeeded
  std::optional<model::LakeTableSize> size;
  std::string unverified = {};  // why the lake is not verified, which suspends retention
  bool holds_writes = false;    // the table refuses writes until it is repaired
  bool lacks_worker = false;
};

struct LakeStatus {
  model::Timestamp now;                         // the coordinator's clock
  bool builtin = false;                         // strom.lake.tiering
  std::optional<model::Timestamp> worker_seen;  // last heartbeat of a worker that may get tables
  std::string worker_error;                     // why the built-in worker is not running
  std::vector<LakeTableStatus> tables;          // by path
};

// How far the lake is behind one bucket.
struct BucketLakeLag {
  model::Offset lake_end;  // the first offset that the lake lacks
  model::Offset high_watermark;
  Millis age{0};  // of the row at lake_end; 0 without lag

  int64_t rows() const { return high_watermark - lake_end; }
};

class LakeClient {
 public:
  explicit LakeClient(Connection& connection) : connection_(connection) {}

  // The coordinator handles failed, running and finished tables, then request_table. If a response is lost,
  // the table that it assigned is handed out again when it times out.
  async::Task<Result<TieringHeartbeatResponse>> heartbeat(TieringHeartbeat request, async::Deadline deadline);
  // Stores `offsets`, merged over those of the latest registered snapshot, and returns the file's URI.
  // kInvalidUpdateVersion: an offset is lower than the registered one. kTableNotExist.
  async::Task<Result<std::string>> prepare(model::TablePath path, model::TableId table,
                                           model::LakeOffsets offsets, async::Deadline deadline);
  async::Task<Result<std::string>> prepare(model::TablePath path, model::TableId table,
                                           model::LakeOffsets offsets, LakePrepareOptions options,
                                           async::Deadline deadline);
  // Registers a lake snapshot as tiered and readable, and unregisters older ones. Idempotent. Errors as for
  // prepare().
  async::Task<Status> commit(LakeCommit commit, async::Deadline deadline);

  // Nothing if there is no such snapshot. Compare LakeSnapshot::table with the ID that you expect.
  async::Task<Result<std::optional<model::LakeSnapshot>>> tiered_snapshot(model::TablePath path,
                                                                          async::Deadline deadline);
  async::Task<Result<std::optional<model::LakeSnapshot>>> readable_snapshot(model::TablePath path,
                                                                            async::Deadline deadline);
  async::Task<Result<std::optional<model::LakeSnapshot>>> snapshot(model::TablePath path, int64_t id,
                                                                   async::Deadline deadline);
  // What model::judge_lineage() needs: for a worker from the coordinator, and for a reader from any server.
  // Both describe the tiered snapshot. kTableNotExist if the table was dropped or recreated.
  async::Task<Result<model::LakeRecord>> tiered_record(model::TableInfo table, async::Deadline deadline);
  async::Task<Result<model::LakeRecord>> readable_record(model::TableInfo table, async::Deadline deadline);

  // The calls below fail with kUnsupportedVersion on Fluss servers.
  // Of all lake tables, or of one: kTableNotExist, kLakeStorageNotConfigured if its lake is not enabled.
  async::Task<Result<LakeStatus>> status(std::optional<model::TablePath> path, async::Deadline deadline);
  // Starts a round now, or right after the current one, and returns the coordinator's time without waiting.
  // Errors as for status().
  async::Task<Result<model::Timestamp>> request_sync(model::TablePath path, async::Deadline deadline);
  // The properties `table.datalake.FORMAT.*` that a lake table of this name would have, for each format, and
  // `table.datalake.format` if the cluster has one. The table need not exist. Empty from older servers.
  async::Task<Result<model::Properties>> catalog_properties(model::TablePath path, async::Deadline deadline);
  // Fails unless the coordinator finds, now, that the lake has the registered snapshot's rows.
  async::Task<Status> verify(model::TablePath path, model::TableId table, async::Deadline deadline);
  // No worker gets the table for this long, at most five minutes. With `hold_writes`, the table also refuses
  // writes until a repair commits.
  async::Task<Status> pause(model::TablePath path, model::TableId table, Millis duration, bool hold_writes,
                            async::Deadline deadline);
  // Of every bucket of the table and its partitions, from their leaders.
  async::Task<Result<std::map<model::TableBucket, BucketLakeLag>>> lag(model::TablePath path,
                                                                       async::Deadline deadline);
  // Returns once the historical partition has committed the puts that were running at the call, and its
  // leaders know these offsets of the lake, so that no later put merges a row that the lake has lost since.
  async::Task<Status> await_late_writes(model::TablePath path, std::string partition,
                                        model::LakeOffsets tiered, async::Deadline deadline);

 private:
  Connection& connection_;
};

}  // namespace strom::client
