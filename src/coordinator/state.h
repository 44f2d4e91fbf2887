// State: what the coordinator knows of the cluster, and Change: how it becomes another. A copy, in memory, of
// what the metadata store holds, plus who is alive. Plain values: only apply() changes a State, only plan()
// decides how. Lives on: the coordinator's loop. Upstream counterpart: coordinator/CoordinatorContext.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>

#include "coordinator/stall/verdict.h"
#include "model/assignment.h"
#include "model/dropped_table.h"
#include "model/garbage.h"
#include "model/kv_snapshot_node.h"
#include "model/lake_table_node.h"
#include "model/rebalance.h"
#include "model/registration.h"
#include "model/remote_log.h"
#include "model/replacement.h"
#include "model/server_registration.h"
#include "model/stored_view.h"
#include "model/table_bucket.h"
#include "model/table_info.h"
#include "model/table_path.h"

namespace strom::coordinator {

using model::BucketEpoch;
using model::BucketId;
using model::CoordinatorEpoch;
using model::LeaderAndIsr;
using model::LeaderEpoch;
using model::PartitionId;
using model::PhysicalTablePath;
using model::ReplacementId;
using model::ServerId;
using model::TableBucket;
using model::TableId;
using model::TablePath;
using model::Timestamp;

struct BucketState {
  std::vector<ServerId> replicas;  // preferred leader first
  LeaderAndIsr leadership;
  std::vector<model::KvSnapshotNode> snapshots = {};  // of a primary-key table, oldest first
  std::optional<model::RemoteLogNode> remote_log = std::nullopt;
  friend bool operator==(const BucketState&, const BucketState&) = default;
};
using Buckets = std::map<BucketId, BucketState>;

struct PartitionState {
  std::string name;
  model::PartitionRegistration registration;
  Buckets buckets;
  friend bool operator==(const PartitionState&, const PartitionState&) = default;
};

struct TableState {
  TablePath path;
  model::TableRegistration registration;
  model::SchemaId schema_id;
  model::Schema schema;  // the newest
  Buckets buckets;       // of a table without partitions
  std::map<std::string, PartitionState> partitions;
  std::optional<model::LakeTableNode> lake = std::nullopt;  // from the first PREPARE on

  TableId id() const { return registration.table_id; }
  bool is_partitioned() const { return registration.is_partitioned(); }
};

// A table that can be undropped, or whose lake table has not been purged.
struct DroppedState {
  model::DroppedTable entry;
  TableState table;  // as it was dropped; once expired, only its registration and schema
  model::DatabaseRegistration database;
  bool is_lost = false;  // A restore or an older release has removed its assignment.

  bool can_undrop() const { return !entry.expired && !is_lost; }
};

// The leaders of these epochs have their whole logs in the lake or the remote log, and reject writes.
struct PartitionSeal {
  std::map<TableBucket, LeaderEpoch> leaders = {};
  Timestamp valid_until = {};
};

struct ReplacementState {
  model::Replacement record;
  // They are as they were dropped, but have no buckets if a restore or an older release has removed those.
  std::map<std::string, PartitionState> partitions = {};
  PartitionSeal seal = {};  // of the diskless partitions that it is about to keep; it is not stored
  std::optional<model::RefillCut> cut = std::nullopt;
};

struct ViewState {
  model::StoredView view;  // It is empty if its node is corrupt.
  size_t bytes = 0;        // of its node
  friend bool operator==(const ViewState&, const ViewState&) = default;
};

// A dropped table without partitions, or a dropped partition, whose replicas are not all gone yet.
struct Deletion {
  TableId table;
  std::optional<PartitionId> partition;
  std::set<std::pair<TableBucket, ServerId>> remaining;
  friend bool operator==(const Deletion&, const Deletion&) = default;
};
using DeletionKey = std::pair<TableId, std::optional<PartitionId>>;

// Snapshots that somebody reads: they stay until it ends.
struct LeaseState {
  model::NumbersNode node;
  model::BucketNumbers snapshots;  // ids
  // Tables whose file could not be read when this coordinator began: all their snapshots count as leased.
  std::set<TableId> unread = {};
  friend bool operator==(const LeaseState&, const LeaseState&) = default;
};

// A replica that its server could not open, or had to give up. It is of no use until the server is asked
// again.
struct Failure {
  int32_t times = 1;  // in a row
  bool asked = false;
  Timestamp until;          // then the server is asked again, or, if it was and did not complain, all is well
  bool incomplete = false;  // its log lacks committed rows (INV-13)
  friend bool operator==(const Failure&, const Failure&) = default;
};
using Replica = std::pair<ServerId, TableBucket>;

// The last rebalance, and how far it is.
struct RebalanceState {
  struct Progress {
    model::RebalanceStatus status = model::RebalanceStatus::kNotStarted;
    Timestamp since = {};
    friend bool operator==(const Progress&, const Progress&) = default;
  };
  model::Rebalance task;
  std::map<TableBucket, Progress> progress;  // of each of its moves
};

// A bucket, and where it belongs.
struct BucketPlace {
  const TableState* table = nullptr;
  const PartitionState* partition = nullptr;  // null for a table without partitions
  const BucketState* bucket = nullptr;

  std::string partition_name() const { return partition == nullptr ? "" : partition->name; }
  PhysicalTablePath path() const {
    return {table->path, partition == nullptr ? std::nullopt : std::optional(partition->name)};
  }
};

// Of one that has not led yet. The first that leads has epoch 0.
inline constexpr CoordinatorEpoch kNoCoordinatorEpoch{-1};

struct State {
  CoordinatorEpoch epoch = kNoCoordinatorEpoch;
  int64_t next_table_id = 0;
  int64_t next_partition_id = 0;
  std::map<std::string, model::DatabaseRegistration> databases;
  std::map<TablePath, TableState> tables;
  std::map<TablePath, ViewState> views;
  std::vector<TablePath> abandoned_tables;  // nodes left by an interrupted create or drop, found when loading
  std::map<TableId, TablePath> paths;
  std::map<PartitionId, std::string> partition_names;
  std::map<ServerId, model::TabletServerRegistration> servers;  // alive
  model::KnownServers known_servers;                            // also those that are away
  model::ServerTags server_tags;                                // likewise
  std::set<ServerId> stopping;                                  // alive, but about to stop
  std::set<ServerId> crashed;                                   // registered, but refusing connections
  Stalls stalls;                                                // registered, but making no progress
  std::map<Replica, Failure> failures;                          // on servers that are alive
  std::map<DeletionKey, Deletion> deletions;
  model::DynamicConfig config;  // options that were altered while the servers run
  std::optional<RebalanceState> rebalance;
  std::map<std::string, int64_t> remote_dir_credits;  // how much each directory is due for the next table
  std::map<std::string, LeaseState> leases;
  std::map<std::string, model::NumbersNode> producers;
  std::map<std::string, model::Garbage> garbage;  // by name
  std::map<TableId, DroppedState> dropped;
  // These nodes are left by an interrupted drop, undrop, undo or purge, and are found when loading.
  std::vector<std::string> abandoned_entries;
  std::optional<CoordinatorEpoch> keeping_since;  // see model::KeepingEpochs; absent: this epoch
  std::map<ReplacementId, ReplacementState> replacements;
  int64_t next_replacement_id = 1;
  std::optional<CoordinatorEpoch> replacing_since;  // like `keeping_since`, for replacements

  const TableState* find_table(const TablePath& path) const;
  const TableState* find_table(TableId id) const;
  std::optional<BucketPlace> find_bucket(const TableBucket& bucket) const;
  bool has_tables(const std::string& database) const;  // Successors do not count.
  bool is_rebalancing() const { return rebalance && rebalance->task.is_running(); }
  bool is_silent(ServerId server) const { return stalls.contains(server) && stalls.at(server).silent; }
  // Returns whether a verdict says that control requests do not arrive.
  bool is_cut_off(ServerId server) const { return crashed.contains(server) || is_silent(server); }
  bool is_reachable(ServerId server) const { return servers.contains(server) && !is_cut_off(server); }
  // Returns whether a stall verdict covers the server's replicas of the table.
  bool is_stalled(ServerId server, const TableState& table) const;
  std::map<ServerId, model::TabletServerRegistration> reachable_servers() const;
  // Whether the server can serve its replica of the bucket now, and may be relied on.
  bool serves(ServerId server, const TableBucket& bucket) const;
  bool is_usable(ServerId server, const TableBucket& bucket) const;
  // Returns whether it is usable and not stalled. A stalled replica is used only for lack of others.
  bool is_sound(ServerId server, const TableBucket& bucket) const;
  // Whether its last failure was an incomplete log.
  bool is_incomplete(ServerId server, const TableBucket& bucket) const;
  // Calls `visit(const BucketPlace&, const TableBucket&)` for each bucket there is.
  template <class Visit>
  void each_bucket(Visit visit) const;
};

template <class Visit>
void State::each_bucket(Visit visit) const {
  for (const auto& [path, table] : tables) {
    for (const auto& [id, bucket] : table.buckets)
      visit(BucketPlace{&table, nullptr, &bucket}, TableBucket{table.id(), std::nullopt, id});
    for (const auto& [name, partition] : table.partitions) {
      for (const auto& [id, bucket] : partition.buckets) {
        visit(BucketPlace{&table, &partition, &bucket},
              TableBucket{table.id(), partition.registration.partition_id, id});
      }
    }
  }
}

// Returns whether a restore or an older release has run since, which keeps no partitions and ends no record.
bool was_neglected(const State& state, const model::Replacement& record);
// Returns the kept partitions of a table whose lake offsets an undo would need.
std::set<PartitionId> partitions_kept_in_lake(const State& state, TableId table);

struct PutDatabase {
  std::string name;
  model::DatabaseRegistration registration;
};
struct EraseDatabase {
  std::string name;
};
struct PutTable {
  TableState table;
};
struct EraseTable {
  TablePath path;
};
struct PutView {
  TablePath path;
  ViewState view;
};
struct EraseView {
  TablePath path;
};
struct PutPartition {
  TablePath path;
  PartitionState partition;
};
struct ErasePartition {
  TablePath path;
  std::string name;
};
struct PutLeadership {
  TablePath path;
  std::string partition_name;  // empty for a table without partitions
  BucketId bucket;
  LeaderAndIsr leadership;
};
struct PutReplicas {
  TablePath path;
  std::string partition_name;  // as above
  BucketId bucket;
  std::vector<ServerId> replicas;
};
struct PutSnapshots {
  TablePath path;
  std::string partition_name;  // as above
  BucketId bucket;
  std::vector<model::KvSnapshotNode> snapshots;
};
struct PutRemoteLog {
  TablePath path;
  std::string partition_name;  // as above
  BucketId bucket;
  model::RemoteLogNode node;
};
struct PutLakeTable {
  TablePath path;
  model::LakeTableNode node;
};
struct PutLease {
  std::string id;
  LeaseState lease;
};
struct EraseLease {
  std::string id;
};
struct PutProducer {
  std::string id;
  model::NumbersNode node;
};
struct EraseProducer {
  std::string id;
};
struct PutGarbage {
  model::Garbage garbage;
};
struct EraseGarbage {
  std::string name;
};
// What its process before failed with is forgotten.
struct PutServer {
  ServerId id;
  model::TabletServerRegistration registration;
};
struct EraseServer {
  ServerId id;
};
// Another rebalance, or the same with another status; the progress of its moves begins anew unless it is the
// same.
struct PutRebalance {
  model::Rebalance task;
};
struct PutProgress {
  TableBucket bucket;
  RebalanceState::Progress progress;
};
struct PutServerTags {
  model::ServerTags tags;
};
struct PutStopping {
  ServerId server;
};
struct PutCrashed {
  ServerId server;
  bool crashed = true;
};
struct PutStalls {
  Stalls stalls;
};
struct PutFailure {
  Replica replica;
  Failure failure;
};
struct EraseFailure {
  Replica replica;
};
struct PutKnownServers {
  model::KnownServers known;
};
struct PutDeletion {
  Deletion deletion;
};
struct EraseDeletion {
  DeletionKey key;
};
struct PutDropped {
  DroppedState dropped;
};
struct EraseDropped {
  TableId table;
};
struct PutReplacement {
  ReplacementState replacement;
};
struct EraseReplacement {
  ReplacementId id;
};
struct SetNextReplacement {
  int64_t id;
};
struct PutConfig {
  model::DynamicConfig config;
};
struct PutRemoteDirCredits {
  std::map<std::string, int64_t> credits;
};
struct SetNextIds {
  int64_t next_table_id;
  int64_t next_partition_id;
};
using Change = std::variant<PutDatabase, EraseDatabase, PutTable, EraseTable, PutPartition, ErasePartition,
                            PutLeadership, PutReplicas, PutSnapshots, PutRemoteLog, PutLakeTable, PutLease,
                            EraseLease, PutProducer, EraseProducer, PutGarbage, EraseGarbage, PutServer,
                            EraseServer, PutRebalance, PutProgress, PutServerTags, PutStopping, PutCrashed,
                            PutStalls, PutFailure, EraseFailure, PutKnownServers, PutDeletion, EraseDeletion,
                            PutConfig, PutRemoteDirCredits, SetNextIds, PutDropped, EraseDropped, PutView,
                            EraseView, PutReplacement, EraseReplacement, SetNextReplacement>;

void apply(State& state, const Change& change);

}  // namespace strom::coordinator
