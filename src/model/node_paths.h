// The tree of metadata nodes: every path, relative to the cluster's root. Pure, any thread.
// Written down in docs/formats/nodes.md, which also says what each node holds.
// Upstream counterpart: server/zk/data/ZkData.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "model/ids.h"
#include "model/table_bucket.h"
#include "model/table_path.h"

namespace strom::model::node_paths {

// --- metadata
inline constexpr std::string_view kDatabases = "/metadata/databases";
inline constexpr std::string_view kTableIdCounter = "/metadata/table_seqid";
inline constexpr std::string_view kPartitionIdCounter = "/metadata/partition_seqid";
inline constexpr std::string_view kWriterIdCounter = "/metadata/writer_id";
inline constexpr std::string_view kProducerIdCounter = "/strom/producer_id";
std::string database(std::string_view database);
std::string tables(std::string_view database);
std::string table(const TablePath& path);
std::string schemas(const TablePath& path);
std::string schema(const TablePath& path, SchemaId id);
std::string partitions(const TablePath& path);
std::string partition(const TablePath& path, std::string_view partition_name);
std::string auto_increment_counters(const TablePath& path);
std::string auto_increment_counter(const TablePath& path, int32_t column_id);

// --- servers
inline constexpr std::string_view kCoordinatorIds = "/coordinators/ids";
inline constexpr std::string_view kCoordinatorElection = "/coordinators/election";
inline constexpr std::string_view kCoordinatorProbes = "/strom/coordinator_probes";
inline constexpr std::string_view kActiveCoordinator = "/coordinators/active";
inline constexpr std::string_view kCoordinatorEpoch = "/coordinators/epoch";
inline constexpr std::string_view kTabletServerIds = "/tabletservers/ids";
inline constexpr std::string_view kTabletServerIdCounter = "/tabletservers/seqid";
inline constexpr std::string_view kServerTags = "/tabletservers/server_tags";
std::string coordinator_id(std::string_view server_id);
std::string tablet_server(ServerId id);

// --- state of buckets
inline constexpr std::string_view kTableAssignments = "/tabletservers/tables";
inline constexpr std::string_view kPartitionAssignments = "/tabletservers/partitions";
std::string table_assignment(TableId id);
std::string partition_assignment(PartitionId id);
std::string lake_table(TableId id);
std::string buckets(const TableBucket& bucket);  // the parent of all buckets of its table or partition
std::string bucket(const TableBucket& bucket);
std::string leader_and_isr(const TableBucket& bucket);
std::string snapshots(const TableBucket& bucket);
std::string snapshot(const TableBucket& bucket, int64_t snapshot_id);
std::string snapshot_id_counter(const TableBucket& bucket);
std::string remote_logs(const TableBucket& bucket);

// --- the whole cluster
inline constexpr std::string_view kDynamicConfig = "/config/server/global";
inline constexpr std::string_view kConfigChanges = "/config/changes";
inline constexpr std::string_view kConfigChangePrefix = "/config/changes/config_change_";  // sequential
inline constexpr std::string_view kAcls = "/fluss-acls";
inline constexpr std::string_view kAclChanges = "/fluss-acl-changes";
inline constexpr std::string_view kAclChangePrefix = "/fluss-acl-changes/acl_changes_";  // sequential
inline constexpr std::string_view kRebalance = "/cluster/rebalance";
inline constexpr std::string_view kProducers = "/producers";
inline constexpr std::string_view kKvSnapshotLeases = "/leases/kv_snapshot";
// Strom's own: which starts of servers are known (KnownServers), and remote files that are still to be
// deleted (model/garbage.h).
inline constexpr std::string_view kKnownServers = "/strom/servers";
// A process that wants a registered server's ID creates a child with that ID, which a live server removes.
inline constexpr std::string_view kServerClaims = "/strom/server_claims";
inline constexpr std::string_view kGarbage = "/strom/garbage";
std::string garbage(std::string_view name);
std::string acl(std::string_view resource_type, std::string_view resource_name);
std::string producer(std::string_view producer_id);
std::string kv_snapshot_lease(std::string_view lease_id);

// --- Strom's other nodes; each needs a row in node_table.cc
inline constexpr std::string_view kClusterId = "/strom/cluster_id";
inline constexpr std::string_view kIdentities = "/strom/identities";
inline constexpr std::string_view kCommits = "/strom/commits";
inline constexpr std::string_view kStoreGeneration = "/strom/store_generation";
inline constexpr std::string_view kFeatures = "/strom/features";
inline constexpr std::string_view kRemoteRoots = "/strom/remote_roots";
// It holds one canonical location per line. Only a restore adds lines.
inline constexpr std::string_view kOriginalRoots = "/strom/original_roots";
// Has a child for each endpoint, and for each root on it, that has passed the startup check.
inline constexpr std::string_view kS3Endpoints = "/strom/s3_endpoints";
inline constexpr std::string_view kInventory = "/strom/inventory";
inline constexpr std::string_view kWalFloors = "/strom/wal";
inline constexpr std::string_view kDroppedTables = "/strom/dropped";
// Its document is KeepingEpochs.
inline constexpr std::string_view kReplacements = "/strom/replacements";
inline constexpr std::string_view kReplacementCounter = "/strom/replacement_counter";
inline constexpr std::string_view kUsers = "/strom/users";
inline constexpr std::string_view kOwnAcls = "/strom/acls";
inline constexpr std::string_view kAccessChanges = "/strom/access";
inline constexpr std::string_view kPipelines = "/strom/ingest/pipelines";
inline constexpr std::string_view kPipelineCheckpoints = "/strom/ingest/checkpoints";
// Counts the pipelines ever created, and so chooses their blocks of source IDs.
inline constexpr std::string_view kPipelineCounter = "/strom/ingest/counter";
inline constexpr std::string_view kPromotions = "/strom/ingest/promotions";
inline constexpr const char* kRegistryHead = "/strom/registry/head";
inline constexpr const char* kRegistrySchemas = "/strom/registry/schemas";
inline constexpr const char* kRegistrySubjects = "/strom/registry/subjects";
inline constexpr std::string_view kBackupProgress = "/strom/backup";
// Only in checkpoints: a counter node per table ID, with the table's recovery point.
inline constexpr std::string_view kRecoveryPoints = "/strom/backup/tables";
inline constexpr std::string_view kBackupHold = "/strom/backup_hold";
inline constexpr std::string_view kLastCopy = "/strom/backup_copy";
// Counts the versions of the descriptors' index, which has a copy. Unlike an epoch, it does not grow when a
// server restarts on older metadata.
inline constexpr std::string_view kIndexVersion = "/strom/index_version";
// Only in the store: why the coordinator has found that tablet servers must refuse writes.
inline constexpr std::string_view kWriteRefusal = "/strom/write_refusal";
// Holds the cluster ID while an import is under way.
inline constexpr std::string_view kRestoring = "/strom/restoring";
inline constexpr std::string_view kRestore = "/strom/restore";
// This has a child for each bucket of the group table whose offsets are still those from before the restore.
inline constexpr std::string_view kRestoredGroups = "/strom/restore/groups";
// This has a copy of the node of each producer that was restored.
inline constexpr std::string_view kRestoredProducers = "/strom/restore/producers";
// This has the coordinator epoch in which a tablet server last added tables from its spool.
inline constexpr std::string_view kAdoption = "/strom/restore/adoption";
// ZooKeeper keeps this node for itself.
inline constexpr std::string_view kZooKeeper = "/zookeeper";

// --- back from paths that watchers see; nothing when the path is of another kind or a name is invalid
std::optional<std::string> parse_database(std::string_view path);
std::optional<TablePath> parse_table(std::string_view path);
struct SchemaNode {
  TablePath path;
  SchemaId id;
  friend bool operator==(const SchemaNode&, const SchemaNode&) = default;
};
std::optional<SchemaNode> parse_schema(std::string_view path);
std::optional<PhysicalTablePath> parse_partition(std::string_view path);  // with a partition name
std::optional<ServerId> parse_tablet_server(std::string_view path);

}  // namespace strom::model::node_paths
