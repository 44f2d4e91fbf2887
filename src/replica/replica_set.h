// ReplicaSet: the replicas of one shard. Orders of the coordinator arrive here, and every request for a
// bucket finds its replica here. Lives on: one shard. Upstream counterpart: server/replica/ReplicaManager.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <unordered_map>
#include <vector>

#include "log/data_directories.h"
#include "replica/fetcher.h"
#include "replica/inventory.h"
#include "replica/replica_index.h"
#include "replica/transaction_recovery.h"

namespace strom::replica {

class LakeSource;
struct LakeEnd;

struct ReplicaStop {
  model::TableBucket bucket;
  bool delete_data = false;
  model::LeaderEpoch leader_epoch;
  bool is_dropped = false;            // its table or partition is gone for good
  model::LeaderEpoch loss_epoch{-1};  // of a bucket that has moved to other servers
};

// A bucket and what went wrong with it.
using BucketErrors = std::vector<std::pair<model::TableBucket, Error>>;

// A replica that can't do its work any more, and the leader epoch in which that was.
struct ReplicaFailure {
  model::TableBucket bucket;
  model::LeaderEpoch leader_epoch;
  std::string reason;
  bool incomplete = false;       // its log lacks committed rows
  bool ahead_of_leader = false;  // it has committed rows that the leader lacks
  // It leads after an accepted loss, and its log ends here.
  std::optional<model::Offset> discard_snapshots_after = std::nullopt;
};

// Replicas by role, for the operator.
struct ReplicaCounts {
  size_t online = 0;
  size_t leaders = 0;
  size_t offline = 0;
  // Of the leaders: buckets with replicas that are not in sync; with fewer in sync than the minimum; with
  // just as many.
  size_t under_replicated = 0;
  size_t under_min_isr = 0;
  size_t at_min_isr = 0;
  size_t writers = 0;
  uint64_t log_bytes = 0;
  size_t damaged_segments = 0;
  // Of primary-key tables.
  size_t buffered_bytes = 0;  // of puts that wait for the watermark or for the store
  size_t cached_row_bytes = 0;
  size_t refused_puts = 0;  // since the start
  float max_pressure = 0;   // of the state that presses most
  friend bool operator==(const ReplicaCounts&, const ReplicaCounts&) = default;
};

class ReplicaSet {
 public:
  struct Config {
    InSyncRules in_sync = {};
    log::LogConfig log;
    Fetcher::Config fetch;  // with who this server is
    ReplicationMetrics metrics = {};
    bool standby_stores = true;              // strom.kv.standby.enabled
    bool checks_transaction_numbers = true;  // See Replica::Config.
    // Hears of replicas that fail while no order is about them: the coordinator does not know.
    std::function<void(ReplicaFailure)> failed = [](const ReplicaFailure&) {};
    // What the logs of this server must hold, and a call that returns when changes to that are durable.
    std::shared_ptr<Inventory> inventory = std::make_shared<Inventory>();
    std::function<async::Task<Status>()> persist_inventory = [] { return async::ready(Status()); };
    SettleTransactions settle_transactions = nullptr;
    // Fails with kLogStorage while the metadata is known to be outdated. No rows are discarded meanwhile,
    // since its leaders, drops and retention options may all have been replaced.
    std::function<Status()> check_metadata = [] { return Status(); };
  };
  // All outlive the set.
  struct Surroundings {
    log::DataDirectories& directories;
    TableSource& tables;
    const kv::TabletSurroundings& states;  // of primary-key tables
    Peers& peers;
    IsrKeeper& isr;
    // Whether the metadata has a bucket: it decides between two errors.
    std::function<bool(const model::TableBucket&)> knows;
    remote::LogStore* remote_logs = nullptr;
    LakeSource* lake = nullptr;
    WalPort* wal = nullptr;
  };
  ReplicaSet(async::EventLoop& loop, Surroundings around, Config config);

  // Opens the replicas that are new here and gives all of them their role. The buckets that could not take
  // it.
  async::Task<BucketErrors> lead_or_follow(std::vector<Leadership> orders);
  // Stops replicas, and deletes their data where the order says so. The buckets that are still there.
  async::Task<BucketErrors> stop_replicas(std::vector<ReplicaStop> stops);
  // A table has other properties or another newest schema.
  void update_table(std::shared_ptr<const model::TableInfo> table);
  // To be called when a data directory has gone offline. Replicas that follow there are closed; those that
  // lead go on for readers until others lead.
  void check_logs();
  // Tries again with the states whose stores have failed, as they do when the disk is full for a while.
  async::Task<void> reopen_failed_states();
  // Tells the states of primary-key tables what update_table() brought. Returns when puts know it.
  async::Task<void> refresh_states();

  // kStorage: this server should lead the bucket, but it is offline, for the reason given.
  // kNotLeaderOrFollower: another server leads it. kUnknownTableOrBucket: nobody has it.
  Result<std::shared_ptr<Replica>> find(const model::TableBucket& bucket) const;
  // The same for writes and lookups, which clients repeat for ever while a bucket is only unknown:
  // kTableNotExist or kPartitionNotExists when this server had the bucket until it was dropped.
  Result<std::shared_ptr<Replica>> find_existing(const model::TableBucket& bucket) const;
  const log::DataDirectories& directories() const { return directories_; }
  const Inventory& inventory() const { return *config_.inventory; }
  // Where the log ends, if the replica is offline because its log is incomplete.
  std::optional<model::Offset> incomplete_end(const model::TableBucket& bucket) const;
  // The offset below which the replica's high watermark or inventory record shows its log to be committed.
  model::Offset known_committed(const Replica& replica) const;
  // Where the log ended, if it was sealed at a graceful shutdown and has not been opened since.
  std::optional<model::Offset> sealed_end(const model::TableBucket& bucket) const;
  // The last epoch in which such a log failed to open as leader. It will never lead in that epoch.
  std::optional<model::LeaderEpoch> refused_epoch(const model::TableBucket& bucket) const;
  const InSyncRules& in_sync_rules() const { return config_.in_sync; }
  bool keeps_standbys() const { return config_.standby_stores; }
  ReplicaCounts counts() const;
  // See kv::RowCache::rebalance().
  void rebalance_row_cache() { states_.rows.rebalance(); }
  const std::map<model::TableBucket, Error>& offline() const { return offline_; }
  // Whether the bucket is opening, closing or changing its role.
  bool is_busy(const model::TableBucket& bucket) const { return busy_.contains(bucket); }
  TrafficLedger& traffic() { return traffic_; }
  const std::unordered_map<model::TableBucket, std::shared_ptr<Replica>>& replicas() const {
    return replicas_;
  }
  // Timers use it to visit only the replicas that concern them.
  const ReplicaIndex& index() const { return index_; }
  const remote::LogStore* remote_logs() const { return remote_logs_; }  // may be null
  // See LakeState::hold_writes(). The replica is one of this set.
  void hold_writes(Replica& replica, bool hold);

  // Puts the watermarks of all replicas into the checkpoints of their data directories, and into the
  // inventory (in memory). Returns the number of replicas that had changed.
  size_t checkpoint_high_watermarks();
  // The same for the inventory records of these buckets. Returns when they are durable.
  async::Task<Status> persist_records(std::vector<model::TableBucket> buckets);
  // Syncs all logs, which moves their recovery points.
  async::Task<void> flush();
  void expire_writers(model::Timestamp now);
  // Lets leaders ask for other in-sync replicas, where some lag for too long.
  void review_in_sync();
  // log.replica.min-in-sync-replicas-number, of all replicas from now on.
  void set_min_in_sync(size_t count);
  // Deletes closed segments that lie below the watermark and are older than their table keeps them. With
  // `roll_active`, an active segment that is too old is closed, so that it can go the next time.
  async::Task<void> expire_segments(model::Timestamp now, bool roll_active);
  // Asks nobody for anything any more: the ways to other servers may go.
  async::Task<void> stop_fetching() { return fetcher_.stop(); }
  // The server stops: orders that wait until a state is open end with an error, which may take minutes else.
  void stop_opening() { stop_.request_stop(); }
  // Waits for the orders that came before, refuses later ones, and closes all replicas; the set is empty
  // then.
  async::Task<void> close();

  // Retention and compaction of topics stop at these offsets.
  void set_ingest_holds(IngestHolds holds) { ingest_holds_ = std::move(holds); }
  // Closes a diskless leader soon. The coordinator then starts a new leader epoch, unless it already has.
  void end_term(const model::TableBucket& bucket, Error reason);
  // Another server was elected in that epoch. The replica refuses clients until an order gives it a new role.
  void step_down(const model::TableBucket& bucket, model::LeaderEpoch successor);
  // Whether a diskless bucket is being recovered.
  bool opens_diskless() const;
  Fetcher& fetcher() { return fetcher_; }

 private:
  // Orders of one bucket are carried out one after the other: a coordinator that got no answer sends an order
  // again while the first one may still be opening the log.
  async::Task<void> begin(model::TableBucket bucket);
  void end(const model::TableBucket& bucket);
  async::Task<Status> carry_out(Leadership order, async::StopSource& stop);
  async::Task<Result<std::shared_ptr<Replica>>> open(const Leadership& order, async::StopSource& stop);
  async::Task<Status> stop_one(ReplicaStop stop);
  async::Task<Status> carry_out(ReplicaStop stop);
  Error stopping() const;
  struct LeftOver {
    log::LogDirectory* directory;
    std::string path;
  };
  // These two keep the files of a dropped table's replica.
  async::Task<void> close_and_keep(std::shared_ptr<Replica> replica);
  async::Task<void> recover_kept_log(model::TableBucket bucket);
  async::Task<Status> remove_left_over(ReplicaStop stop);
  std::shared_ptr<TableSchemas> schemas_of(const model::TableInfo& table);
  // replica_set_activation.cc
  // The orders for one bucket that run or wait.
  struct Activation {
    size_t orders = 0;
    model::LeaderEpoch deposed_in{-1};  // the newest epoch in which one of them names another leader
    model::LeaderEpoch running{-1};
    async::StopSource* stop = nullptr;  // of the one that runs
    bool diskless = false;
  };
  struct Refusal {
    model::LeaderEpoch epoch;
    Error reason;
  };
  async::Task<Status> lead_or_follow_one(Leadership order);
  async::Task<Status> activate(Leadership order, Activation& activation);
  async::Task<Status> open_unless_refused(const Leadership& order, async::StopSource& stop);
  Error deposed(const model::TableBucket& bucket) const;
  // replica_set_failures.cc
  // The bucket answers with this reason until the next order. `leader`: who should lead it now.
  void take_offline(const model::TableBucket& bucket, const model::PhysicalTablePath& path,
                    model::ServerId leader, const Error& reason);
  // Closes a replica that can't do its work, and takes the bucket offline.
  async::Task<void> give_up(std::shared_ptr<Replica> replica, model::ServerId leader, Error reason);
  // Closes it, and keeps its watermark and known damage for the next open.
  async::Task<void> close_replica(std::shared_ptr<Replica> replica);
  // The same as give_up() for one that fails by itself.
  async::Task<void> fail(std::shared_ptr<Replica> replica, Error reason);
  async::Task<void> fail_later(std::shared_ptr<Replica> replica, Error reason);
  void fail_corrupt_state(const model::TableBucket& bucket, Error reason);
  void check_log(const std::shared_ptr<Replica>& replica);
  void report(const Replica& replica, const Error& reason);
  // replica_set_inventory.cc
  struct IncompleteLog {
    model::Offset end;
    std::optional<std::string> damage = std::nullopt;  // which opening the log does not find
    std::string obstacle = {};                         // This kept the last attempt from accepting the loss.
  };
  struct ClosedLog {
    model::LeaderEpoch epoch;  // The replica last had a role in this epoch.
    model::Offset end;
  };
  async::Task<Result<std::unique_ptr<log::Log>>> open_log(const Leadership& order,
                                                          std::shared_ptr<const model::TableInfo> table);
  log::LogSpec log_spec(const model::TableBucket& bucket);
  // Closes an open replica whose log must be checked or repaired for its next role.
  async::Task<void> close_for_repair(const Leadership& order);
  // Brings the metadata in line with the log before the replica takes the role.
  async::Task<Status> prepare_role(Replica& replica, const Leadership& order);
  async::Task<void> report_damage(model::TableBucket bucket);
  void record(const Replica& replica, bool closed_cleanly);
  // replica_set_lake.cc
  bool may_end_before_lake(const Replica& replica, const Leadership& order) const;
  // Returns the replica, or its successor with a log that continues at the lake's end. After an error the
  // bucket is offline.
  async::Task<Result<std::shared_ptr<Replica>>> reach_lake_end(std::shared_ptr<Replica> replica,
                                                               Leadership order, async::StopSource& stop);
  async::Task<Status> continue_at_lake(const Leadership& order, const LakeEnd& lake, async::StopSource& stop);
  // replica_set_wal.cc
  // What this process knows of the closed log of a diskless bucket, while its tail ends with that epoch.
  struct KnownCache {
    model::LeaderEpoch epoch;
    std::optional<model::Offset> end;  // of its committed rows; nothing after an accepted loss
    bool is_only_copy = false;         // the store may have lost some of its rows
  };
  async::Task<Result<std::unique_ptr<log::Log>>> recover_log(const Leadership& order,
                                                             std::shared_ptr<const model::TableInfo> table,
                                                             async::StopSource& stop);
  Status interrupt_recovery(const ReplicaStop& stop);
  bool is_salvaged(const model::TableBucket& bucket) const;
  async::Task<void> close_term(std::shared_ptr<Replica> replica, Error reason);

  async::EventLoop& loop_;
  log::DataDirectories& directories_;
  TableSource& tables_;
  const kv::TabletSurroundings& states_;
  IsrKeeper& isr_;
  std::function<bool(const model::TableBucket&)> knows_;
  remote::LogStore* remote_logs_;
  LakeSource* lake_;
  WalPort* wal_;
  Config config_;
  const model::ServerId server_;
  std::unordered_map<model::TableBucket, std::shared_ptr<Replica>> replicas_;
  ReplicaIndex index_;
  std::map<model::TableBucket, Error> offline_;  // could not be opened, and why
  std::map<model::TableBucket, IncompleteLog> incomplete_;
  std::map<model::TableBucket, ClosedLog> closed_logs_;  // An entry lasts until its log is deleted.
  std::map<model::TableBucket, Activation> activations_;
  std::map<model::TableBucket, Refusal> refusals_;
  std::map<model::TableBucket, KnownCache> caches_;
  std::set<model::TableBucket> unrecorded_;           // their inventory record is not durable yet
  std::map<model::TableBucket, LeftOver> left_over_;  // logs whose deletion failed
  std::set<std::pair<model::TableId, std::optional<model::PartitionId>>> dropped_;  // the newest kMaxDropped
  std::map<model::TableId, std::weak_ptr<TableSchemas>> schemas_;
  std::set<model::TableBucket> busy_;  // between begin() and end()
  // What update_table() brought while a bucket was busy, for the replicas that are still opening.
  std::map<model::TableId, std::shared_ptr<const model::TableInfo>> updated_tables_;
  async::WaitList idle_;  // a bucket is not busy any more
  bool closed_ = false;
  async::StopSource stop_;  // of states that are being opened
  std::shared_ptr<StandbyLimits> standby_limits_;
  IngestHolds ingest_holds_;
  TrafficLedger traffic_;
  Fetcher fetcher_;
  async::TaskScope scope_;
};

}  // namespace strom::replica
