// plan(): the coordinator's decisions. Given what it knows and what happened, it says what to write, how its
// knowledge changes once that is written, whom to tell, and what to answer. Pure: no clock, no chance, no
// I/O; tested by transcripts. Upstream counterpart: coordinator/CoordinatorEventProcessor with its state
// machines, MetadataManager.
#pragma once

#include <variant>
#include <vector>

#include "base/options.h"
#include "base/result.h"
#include "coordinator/event.h"
#include "coordinator/ports.h"
#include "metastore/metastore.h"

namespace strom::coordinator {

// The server options that decisions depend on.
struct Settings {
  int32_t default_bucket_number = 1;
  int32_t default_replication_factor = 1;
  int32_t max_partition_num = 1000;
  int32_t max_bucket_num = 4096;
  bool allow_log_tables = true;
  bool allow_kv_tables = true;
  size_t snapshots_retained = 2;  // of each bucket of a primary-key table
  std::string remote_data_dir;    // URI; written into new tables and partitions, unless there are several
  Options options;                // of this server, as it started: altered ones are checked against them
  bool standalone = false;        // `strom server`, which has a lake without any configuration
};

struct NotifyLeaders {
  ServerId server;
  std::vector<BucketLeadership> buckets;
};
struct UpdateMetadata {
  std::vector<ServerId> servers;
  MetadataUpdate update;
  bool only_isr = false;  // may be merged with others of its kind that are queued for a server
};
struct StopReplicas {
  ServerId server;
  std::vector<ReplicaStop> replicas;
};
// The changelog before `min_retained` is in all snapshots of the bucket: the server need not keep it.
struct NotifySnapshot {
  ServerId server;
  TableBucket bucket;
  model::Offset min_retained;
};
using Send = std::variant<NotifyLeaders, UpdateMetadata, StopReplicas, NotifySnapshot>;

struct Plan {
  Status reply;                              // to the request; when it is an error, all else is empty
  Answer answer;                             // of the kind that the event names
  std::vector<metastore::Operation> writes;  // one commit; the shell adds the fence of the coordinator epoch
  bool in_parts = false;                     // or several, since each write leaves a valid state behind
  size_t preparations = 0;                   // With `in_parts`, a new commit begins after this many writes.
  bool ends_at_once = false;      // The writes after the preparations are one commit, whatever their size.
  bool removes_in_steps = false;  // or several, only if one is too large: see commit_removals()
  std::vector<metastore::Operation> removals;  // trees that the writes have made void; after them, in steps
  std::vector<Change> changes;                 // once the writes are durable
  std::vector<Send> sends;                     // after the changes, in this order to each server
};

Plan plan(const State& state, const Settings& settings, const Input& input);

// One function per kind of event; plan() chooses.
Plan plan_create_database(const State& state, const CreateDatabase& event, Timestamp now);
Plan plan_alter_database(const State& state, const AlterDatabase& event, Timestamp now);
Plan plan_drop_database(const State& state, const Settings& settings, const DropDatabase& event);
Plan plan_create_table(const State& state, const Settings& settings, const CreateTable& event,
                       const Input& input);
Plan plan_alter_table(const State& state, const Settings& settings, const AlterTable& event, Timestamp now);
Plan plan_drop_table(const State& state, const Settings& settings, const DropTable& event, Timestamp now);
Plan plan_reserve_table(const State& state, const Settings& settings, const ReserveTable& event,
                        Timestamp now);
Plan plan_create_partition(const State& state, const Settings& settings, const CreatePartition& event,
                           const Input& input);
Plan plan_drop_partition(const State& state, const Settings& settings, const DropPartition& event,
                         Timestamp now);
Plan plan_alter_cluster_configs(const State& state, const Settings& settings,
                                const AlterClusterConfigs& event);
Plan plan_adjust_isr(const State& state, const Settings& settings, const AdjustIsr& event);
Plan plan_elect_leaders(const State& state, const Settings& settings, const ElectLeaders& event);
Plan plan_move_leaders(const State& state, const MoveLeaders& event);
Plan plan_commit_kv_snapshot(const State& state, const Settings& settings, const CommitKvSnapshot& event);
Plan plan_commit_remote_log(const State& state, const CommitRemoteLog& event);
Plan plan_delete_records(const State& state, const DeleteRecords& event, Timestamp now);
Plan plan_commit_lake_snapshot(const State& state, const CommitLakeSnapshot& event);
Plan plan_end_kv_snapshots(const State& state, const Settings& settings, const EndKvSnapshots& event);
Plan plan_save_lease(const State& state, const SaveLease& event);
Plan plan_drop_lease(const State& state, const DropLease& event, Timestamp now);
Plan plan_register_producer(const State& state, const RegisterProducer& event, Timestamp now);
Plan plan_drop_producer(const State& state, const DropProducer& event, Timestamp now);
Plan plan_garbage_deleted(const State& state, const GarbageDeleted& event);
Plan plan_servers_changed(const State& state, const Settings& settings, const ServersChanged& event);
Plan plan_start_rebalance(const State& state, const StartRebalance& event, const Input& input);
Plan plan_cancel_rebalance(const State& state, const Settings& settings, const CancelRebalance& event);
Plan plan_continue_rebalance(const State& state, const Settings& settings, const ContinueRebalance& event,
                             Timestamp now);
Plan plan_tag_servers(const State& state, const TagServers& event);
Plan plan_stop_server(const State& state, const Settings& settings, const StopServer& event);
Plan plan_crash_verdict(const State& state, const Settings& settings, const CrashVerdict& event);
Plan plan_stall_verdicts(const State& state, const Settings& settings, const StallVerdicts& event);
Plan plan_replicas_failed(const State& state, const Settings& settings, const ReplicasFailed& event,
                          Timestamp now);
Plan plan_retry_replicas(const State& state, const Settings& settings, Timestamp now);
Plan plan_replicas_stopped(const State& state, const ReplicasStopped& event);

// --- what several of them use
// Plans `event.rescale` for a topic, whose bucket count differs.
Result<Plan> plan_add_buckets(const State& state, const Settings& settings, const TableState& table,
                              const AlterTable& event, Timestamp now);
// Checks the start offsets with which a topic is created. Only a mirror's may have any. kInvalidConfig.
Status check_start_offsets(const model::Properties& properties);
// Plans a mirror's request to store the start offsets of buckets that it has yet to add or to write.
Result<Plan> plan_start_offsets(const State& state, const TableState& table, const AlterTable& event);
Result<Plan> plan_mark_change(const State& state, const TableState& table, const MarkChange& change,
                              Timestamp now);
// kNoRebalanceInProgress unless the last rebalance has this id.
Status check_is_last_rebalance(const State& state, const std::string& id);
// datalake.format as it is now: written into new tables that name none, since it decides how keys are
// encoded. Empty: none.
std::string lake_format(const State& state, const Settings& settings);
// The directory of remote.data.dirs whose turn it is; adds to `plan` that it has had it.
std::string take_remote_dir(const State& state, const Settings& settings, Plan& plan);
// log.replica.min-in-sync-replicas-number as it is now.
size_t min_in_sync(const State& state, const Settings& settings);
// Adds to `plan` that a bucket has another leader, or other replicas in sync.
void put_leadership(const BucketPlace& place, const TableBucket& bucket, LeaderAndIsr leadership, Plan& plan);
// Adds to `plan` the control requests for the replicas that become or cease to be the standby in `now`.
void tell_standbys(const State& state, const LeaderAndIsr& before, const BucketLeadership& now, Plan& plan);
// Adds to `plan` that the buckets of `altered` get or lose their standby, as its properties say.
void reassign_standbys(const State& state, const TableState& altered, Plan& plan);
// Adds to `plan` that an ISR member keeps a KV store beside the regular standby, until the ISR or the leader
// changes. kNoServer leaves only the regular standby.
void add_standby(const State& state, const BucketPlace& place, const TableBucket& bucket, ServerId server,
                 Plan& plan);
// The table as the metadata caches get it.
model::TableInfo table_info(const TableState& table);
// Adds to `plan` the sends that tell all servers of `buckets`' leaders: their replicas first, then all
// caches.
void tell_leaders(const State& state, std::vector<BucketLeadership> buckets, MetadataUpdate update,
                  Plan& plan);
// Adds to `plan` the sends that tell all servers of the table's registration and schema.
void tell_table(const State& state, const TableState& table, Plan& plan);
// Returns the replicas of a new table's buckets: those of `chosen`, unless it is empty. A partitioned table
// has none.
Result<model::BucketAssignments> assign_new_table(const State& state, const Settings& settings,
                                                  const model::TableRegistration& table,
                                                  const std::vector<std::vector<ServerId>>& chosen,
                                                  uint64_t random);
// Adds to `plan` a table that has the next ID, and no buckets yet.
void publish_new_table(const State& state, TableState table, model::BucketAssignments assignment, Plan& plan);
// Adds to `plan` all that drops a table that is there.
void drop_table(const State& state, const Settings& settings, const TableState& table, Plan& plan);
// Its part that takes the table out of the state and the servers' caches.
void announce_drop(const State& state, const TableState& table, Plan& plan);
// Returns whether the operator has taken the server away permanently, so that nothing waits for it.
bool is_decommissioned(const State& state, ServerId server);
// Adds to `plan` the removal of replicas, now where their server lives, else when it comes back.
void begin_deletion(const State& state, TableId table, std::optional<PartitionId> partition,
                    const Buckets& buckets, Plan& plan);
// Buckets that have snapshots which nobody needs: a lease has ended, or fewer shall be retained. At most
// `limit`.
std::vector<TableBucket> surplus_snapshots(const State& state, size_t retained, size_t limit);
// Adds to `plan` that the bucket's snapshots past `end` are gone, leased or not: their history was abandoned.
// Their files stay until `keep_until`.
void discard_snapshots_after(const State& state, const BucketPlace& place, const TableBucket& bucket,
                             model::Offset end, model::Timestamp keep_until, Plan& plan);
// Adds to `plan` that remote files are to be deleted.
void add_garbage(model::Garbage garbage, Plan& plan);
// The same for all snapshots and remote logs of a dropped table, or of one of its partitions.
void add_snapshots_to_garbage(const Settings& settings, const TableState& table,
                              const PartitionState* partition, Plan& plan);
// The URIs of the remote logs of a table, or of one of its partitions; none if nothing was uploaded.
std::vector<std::string> remote_log_directories(const Settings& settings, const TableState& table,
                                                const PartitionState* partition);
// The URI of a table's lake offsets files; nothing if it has none.
std::optional<std::string> lake_directory(const Settings& settings, const TableState& table);
// Whether auto-partitioning may drop the partition: a lake table's only while it is sealed.
bool may_expire(const TableState& table, const PartitionState& partition, const PartitionSeal& seal,
                Timestamp now);
Buffer to_buffer(std::string_view text);

}  // namespace strom::coordinator
