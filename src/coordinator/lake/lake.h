// Lake: the active coordinator's work for lake tables: DDL through the catalog, the tiering schedule,
// commits, the built-in worker, and the expiry of partitions that the lake has. Lives on: the coordinator's
// loop. Written down in docs/reference/lakehouse.md. Upstream counterparts: CoordinatorService,
// LakeTableTieringManager.
#pragma once

#include <set>

#include "coordinator/lake/catalog.h"
#include "coordinator/lake/config.h"
#include "coordinator/lake/ports.h"
#include "coordinator/lake/registry.h"
#include "coordinator/lake/removal_queue.h"
#include "coordinator/lake/schedule.h"
#include "coordinator/lake/supervisor.h"
#include "coordinator/lake/verifier.h"

namespace strom::coordinator {

struct LakeHeartbeat {
  struct Entry {
    TieringRound round;
    CoordinatorEpoch coordinator_epoch;
    bool more = false;                                        // of a finished table
    std::optional<model::LakeTableSize> size = std::nullopt;  // likewise
    std::string error = {};                                   // of a failed table
  };
  TieringWorker worker;
  std::vector<Entry> failed, running, finished;
  bool request_table = false;
  bool asks_for_permits = false;
};

struct LakeHeartbeatResult {
  CoordinatorEpoch coordinator_epoch;
  std::vector<Status> failed, running, finished;  // in the order of the request
  std::optional<std::pair<TablePath, TieringRound>> assigned;
  model::RemovalOrderPtr removal = nullptr;  // for the assigned round
};

struct LakeOverview {
  struct Table {
    TablePath path;
    TableId id;
    model::LakeFormat format;
    std::string location;
    TieringSchedule::Table tiering;
    std::optional<int64_t> snapshot_id;
    std::optional<Timestamp> commit_time;
    model::LakeOffsets offsets;  // only from status()
    std::string unverified = {};
    bool holds_writes = false;
    bool lacks_worker = false;
  };
  Timestamp now;
  bool builtin = false;
  std::optional<Timestamp> worker_seen;
  std::string worker_error;
  std::vector<Table> tables;  // by path
};

class Lake {
 public:
  struct Surroundings {
    fs::FileSystem& files;  // the remote directory
    Coordinator& coordinator;
    ControlClient& control;
    LakePort* port;      // null: lake DDL fails
    std::string server;  // host:port, for the built-in worker
  };
  // All outlive it.
  Lake(async::Runtime& runtime, async::EventLoop& loop, Surroundings around);
  // Once the coordinator leads.
  void start();
  // Ends the worker and catalog calls, so that a shutdown does not wait for them.
  void request_stop();
  async::Task<void> stop();

  // Coordinator::submit() for CreateTable and AlterTable: with the lake catalog's part, if any.
  async::Task<Status> submit_ddl(Event event, std::string client = {});
  LakeCatalog& catalog() { return catalog_; }
  Result<LakeHeartbeatResult> heartbeat(const LakeHeartbeat& request);
  // Like heartbeat(), but an assigned round fails at once without a release permit, since rounds expire
  // snapshots.
  async::Task<Result<LakeHeartbeatResult>> guarded_heartbeat(LakeHeartbeat request);
  LakeRegistry& registry() { return registry_; }
  LakeVerifier& verifier() { return verifier_; }
  // LakeRegistry::prepare(), after the lineage check that the Flink job does not make itself.
  async::Task<Result<std::string>> prepare(TableId table, model::LakeOffsets offsets, LakePreparation how);
  // LakeRegistry::commit(), after the publication of a staged lake table.
  async::Task<Status> commit(TableId id, model::LakeSnapshotEntry entry,
                             std::optional<int64_t> earliest_to_keep);
  // Both fail with kTableNotExist unless the table has this ID. verify() has the errors of overview() too.
  async::Task<Status> verify(TablePath path, TableId table);
  async::Task<Status> pause(TablePath path, TableId table, Millis duration, bool hold_writes);

  // Returns the table's schema if rows can be removed from its lake now, or else the reason and the remedy.
  async::Task<Result<model::Schema>> check_removal(TablePath path, TableId id, model::SchemaId schema);
  // After check_removal(). It can be repeated.
  Status start_removal(TableId table, model::RemovalOrder order);
  // Renews the removal's lease, and waits briefly for its outcome.
  async::Task<Result<RemovalProgress>> await_removal(TablePath path, RemovalKey key);
  // The worker has found no row to remove, or else the client has given up.
  Status end_removal(const TablePath& path, RemovalKey key, bool is_empty);
  const RemovalQueue& removals() const { return removals_; }

  // Of all lake tables, or of one: kTableNotExist, kLakeStorageNotConfigured. Does no I/O.
  Result<LakeOverview> overview(const std::optional<TablePath>& path);
  // The same with the tiered offsets.
  async::Task<Result<LakeOverview>> status(std::optional<TablePath> path);
  // Returns the current time. Errors as for overview().
  Result<Timestamp> request_sync(const TablePath& path);
  const TieringSchedule& schedule() const { return schedule_; }
  // See TieringSchedule::follow().
  void follow(TableId table, TableId leader) { schedule_.follow(table, leader, now()); }

 private:
  TieringTime now() const;
  // Brings the schedule up to date, and logs the tables whose workers have timed out.
  Status advance();
  void refresh_tables();
  async::Task<void> follow_tables();
  Result<const TableState*> find_lake_table(const TablePath& path) const;
  Status report(const LakeHeartbeat::Entry& entry, const std::function<Status()>& apply) const;
  void note_worker(const TieringWorker& worker);
  bool lacks_worker(const TieringSchedule::Table& tiering) const;
  void log_failures();
  // lake_switch.cc
  bool awaits_lake_table(const TableState& table) const;
  async::Task<Status> name_lake_table(TableId id);
  async::Task<void> keep_naming();
  Status check_can_stage(const LakeDdl& ddl) const;
  // lake_evolution.cc. Nullopt if the table has changed since `ddl` was planned.
  async::Task<Result<std::optional<LakeOperation>>> operation_for(LakeDdl ddl);
  async::Task<void> follow_schema(TablePath path);  // the caller has the catalog's turn
  async::Task<void> finish_schema_changes();
  // lake_removal.cc
  Result<const TableState*> find_removal_table(const TablePath& path, TableId id);
  bool is_complete(const RemovalQueue::Removal& removal) const;
  std::string why_no_removal_round(const TableState& table) const;
  std::optional<Error> removal_failure(const TableState& table, RemovalQueue::Removal& removal) const;
  Result<RemovalProgress> removal_progress(const TablePath& path, RemovalKey key);
  model::RemovalOrderPtr assign_removal(TieringRound round);
  void note_finished_round(const LakeHeartbeat::Entry& entry);
  async::Task<Status> confirm_removal(RemovalKey key);
  // lake_expiry.cc
  async::Task<void> expire_partitions();
  async::Task<void> expire_partition(DropPartition event);

  async::Runtime& runtime_;
  async::EventLoop& loop_;
  Coordinator& coordinator_;
  ControlClient& control_;
  LakePort* const port_;
  async::TaskScope scope_;
  LakeRegistry registry_;
  TieringSchedule schedule_;
  LakeVerifier verifier_;
  std::optional<WorkerSupervisor> supervisor_;
  LakeCatalog catalog_;
  std::map<TableId, Status> namings_;  // the last attempt for each table that awaits its lake table's name
  bool loaded_ = false;                // the schedule has the tables
  bool schemas_followed_ = false;      // finish_schema_changes() has ended
  std::optional<Timestamp> strom_worker_seen_, flink_job_seen_;
  async::Instant strom_worker_expires_{INT64_MIN}, flink_job_expires_{INT64_MIN};
  async::Instant flink_job_logged_{INT64_MIN};
  std::map<TableId, std::string> logged_errors_;
  RemovalQueue removals_;
  async::WaitList removals_changed_{loop_};
};

}  // namespace strom::coordinator
