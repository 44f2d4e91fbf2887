// Admin: databases, tables and partitions, and what is known about their logs. Each call is repeated while
// its failure may pass (Connection::ask_any); a change whose answer was lost is not, unless it is harmless to
// do it twice: the error says so. Lives on: the connection's loop. Upstream counterpart: client/admin/Admin.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "auth/acl.h"
#include "client/connection.h"
#include "client/position.h"
#include "model/column_changes.h"
#include "model/database_descriptor.h"
#include "model/partition.h"
#include "model/rebalance.h"
#include "model/server_registration.h"
#include "model/table_info.h"

namespace strom::client {

enum class IfExists { kFail, kIgnore };
enum class IfMissing { kFail, kIgnore };

struct DatabaseInfo {
  std::string name;
  model::DatabaseDescriptor descriptor;
  model::Timestamp created;
  model::Timestamp modified;
};

// Sets a property, or removes it when there is no value.
struct PropertyChange {
  std::string key;
  std::optional<std::string> value;
};

struct PartitionInfo {
  model::PartitionId id;
  model::ResolvedPartition partition;
  std::optional<int32_t> bucket_count = std::nullopt;  // absent from old servers: that of the table
};

struct DropDatabase {
  IfMissing if_missing = IfMissing::kFail;
  bool with_tables = false;  // else kDatabaseNotEmpty when it has some
};

// A server as clients reach it.
struct ServerNode {
  model::ServerId id;
  async::Address address;
  std::optional<std::string> rack;
};

struct ClusterServers {
  std::optional<async::Address> coordinator;  // nothing: none leads at the moment
  std::vector<ServerNode> tablet_servers;     // by id
};

// kYellow: a replica is behind. kRed: a bucket is not led.
enum class ClusterStatus : int32_t { kGreen = 0, kYellow = 1, kRed = 2, kUnknown = 3 };  // as on the wire

struct ClusterHealth {
  ClusterStatus status;
  int32_t replicas;  // that there should be
  int32_t in_sync;   // of them
  int32_t buckets;
  int32_t led;  // of them
};

// An option that is set: in the configuration of the coordinator, or for the whole cluster while it runs.
struct ClusterOption {
  std::string key;
  std::optional<std::string> value;  // nothing: an altered option that hides what the configurations say
  bool altered;
};

// As on the wire.
enum class RebalanceGoal : int32_t {
  kReplicas = 0,  // each server has about as many replicas
  kLeaders = 1,   // each server leads about as many buckets
  kRacks = 2,     // no two replicas of a bucket are in one rack
};

struct RebalanceProgress {
  model::Rebalance rebalance;
  std::map<model::TableBucket, model::RebalanceStatus> moves;  // how far each of rebalance.moves is
};

// How a bucket gets a leader that it would not get by itself.
struct ElectLeader {
  std::optional<model::ServerId> leader;  // nothing: the best there is
  bool accept_loss = false;               // also of acknowledged rows, when nobody alive has them all
};

enum class LogTier : uint8_t { kLocal, kRemote };

struct UserInfo {
  std::string name;
  bool configured = false;  // defined in the servers' configuration: it has no times, and cannot be altered
  bool super_user = false;
  model::Timestamp created = {};
  model::Timestamp modified = {};
};

class Admin {
 public:
  explicit Admin(Connection& connection) : connection_(connection) {}
  // For the pipeline with this model::mirror_number(). It may alter the tables that it mirrors, and create
  // and drop their partitions. Those calls fail with kInvalidProducerId on any other table, such as a
  // promoted one. With the name of an ingest `worker`, creating and altering a table fail once the
  // coordinator has replaced that.
  Admin(Connection& connection, uint64_t mirror, std::string worker = {})
      : connection_(connection), mirror_(mirror), worker_(std::move(worker)) {}

  async::Task<Result<std::vector<std::string>>> list_databases(async::Deadline deadline);
  async::Task<Result<DatabaseInfo>> database(std::string name, async::Deadline deadline);
  async::Task<Status> create_database(std::string name, model::DatabaseDescriptor descriptor,
                                      IfExists if_exists, async::Deadline deadline);
  // `comment`: nothing keeps it, "" removes it.
  async::Task<Status> alter_database(std::string name, std::vector<PropertyChange> changes,
                                     std::optional<std::string> comment, async::Deadline deadline);
  async::Task<Status> drop_database(std::string name, DropDatabase options, async::Deadline deadline);

  async::Task<Result<std::vector<std::string>>> list_tables(std::string database, async::Deadline deadline);
  async::Task<Result<model::TableInfo>> table(model::TablePath path, async::Deadline deadline);
  // The schema with this number, or the newest.
  async::Task<Result<model::SchemaInfo>> schema(model::TablePath path, std::optional<model::SchemaId> id,
                                                async::Deadline deadline);
  async::Task<Status> create_table(model::TablePath path, model::TableDescriptor descriptor,
                                   IfExists if_exists, async::Deadline deadline);
  // The same, and returns what the server wants the user to know about the new table, or an empty string.
  async::Task<Result<std::string>> create_table_with_notice(model::TablePath path,
                                                            model::TableDescriptor descriptor,
                                                            IfExists if_exists, async::Deadline deadline);
  // As create_table_with_notice(), but the table gets the defaults of Strom's own tools, such as a lake
  // format with which all clients hash its keys alike. Fluss adds none.
  async::Task<Result<std::string>> create_table_with_defaults(model::TablePath path,
                                                              model::TableDescriptor descriptor,
                                                              IfExists if_exists, async::Deadline deadline);
  async::Task<Status> alter_table(model::TablePath path, std::vector<PropertyChange> changes,
                                  async::Deadline deadline);
  // At the end of the table; they must be nullable.
  async::Task<Status> add_columns(model::TablePath path, std::vector<model::Column> columns,
                                  async::Deadline deadline);
  // Renames, drops, modifies and adds columns in one step: docs/guides/tables.md. kInvalidAlterTable
  // gives the reason for a refusal.
  async::Task<Status> alter_columns(model::TablePath path, model::ColumnChanges changes,
                                    async::Deadline deadline);
  // Sets the bucket count of the partitions that are created from now on. kInvalidAlterTable with the reason.
  async::Task<Status> set_bucket_count(model::TablePath path, int32_t bucket_count, async::Deadline deadline);
  async::Task<Status> drop_table(model::TablePath path, IfMissing if_missing, async::Deadline deadline);

  // Those that match the filter, which may name some of the partition keys; all when it is empty.
  async::Task<Result<std::vector<PartitionInfo>>> list_partitions(model::TablePath path,
                                                                  model::PartitionSpec filter,
                                                                  async::Deadline deadline);
  // All, including the historical partition of a lake table, which list_partitions() leaves out.
  async::Task<Result<std::vector<PartitionInfo>>> list_all_partitions(model::TablePath path,
                                                                      async::Deadline deadline);
  async::Task<Status> create_partition(model::TablePath path, model::PartitionSpec spec, IfExists if_exists,
                                       async::Deadline deadline);
  async::Task<Status> drop_partition(model::TablePath path, model::PartitionSpec spec, IfMissing if_missing,
                                     async::Deadline deadline);
  // Returns a warning if the lake keeps outdated rows of the partition, and otherwise an empty string.
  async::Task<Result<std::string>> drop_partition_with_notice(model::TablePath path,
                                                              model::PartitionSpec spec, IfMissing if_missing,
                                                              async::Deadline deadline);

  // The offset of a position in each bucket of a table or partition, by bucket. Latest is where the next
  // acknowledged record will be. kOffset positions are returned as they are.
  async::Task<Result<std::vector<model::Offset>>> offsets(model::PhysicalTablePath path, Position position,
                                                          async::Deadline deadline);
  // Asks the leader of one bucket for its end, and returns its error without a retry.
  async::Task<Status> probe_bucket(model::PhysicalTablePath path, model::BucketId bucket,
                                   async::Deadline deadline);
  // The current leader, replicas and ISR of each bucket of a table or partition.
  async::Task<Result<std::shared_ptr<const Placement>>> placement(model::PhysicalTablePath path,
                                                                  model::TableId table,
                                                                  async::Deadline deadline);
  // Rows in each bucket of a table or partition, by bucket. kUnsupportedVersion from servers that don't
  // count.
  async::Task<Result<std::vector<int64_t>>> row_counts(model::PhysicalTablePath path,
                                                       async::Deadline deadline);
  // Bytes of log segments on each bucket's leader or in remote storage, by bucket. kUnsupportedVersion from
  // Fluss servers.
  async::Task<Result<std::vector<int64_t>>> log_bytes(model::PhysicalTablePath path, LogTier tier,
                                                      async::Deadline deadline);

  // The cluster. Who asks for its health or options asks the coordinator.
  async::Task<Result<ClusterServers>> servers(async::Deadline deadline);
  async::Task<Result<ClusterHealth>> health(async::Deadline deadline);
  async::Task<Result<std::vector<ClusterOption>>> options(async::Deadline deadline);
  // For all servers, while they run; without a value, each goes by its configuration again. kConfig for
  // options that can't be altered, and for values that can't be.
  async::Task<Status> alter_options(std::vector<PropertyChange> changes, async::Deadline deadline);

  // Spreads replicas and leaders over the tablet servers while they run; earlier goals count more. Returns
  // the rebalance's id at once. kRebalanceFailure: one runs already, or a goal can't be reached.
  async::Task<Result<std::string>> start_rebalance(std::vector<RebalanceGoal> goals,
                                                   async::Deadline deadline);
  // The one that runs, or else the last; nothing when there was none.
  async::Task<Result<std::optional<RebalanceProgress>>> rebalance(async::Deadline deadline);
  // What was moved stays where it is. kNoRebalanceInProgress when another one has followed.
  async::Task<Status> cancel_rebalance(std::string id, async::Deadline deadline);
  // Says of all these servers, or of none: kServerNotExist, and kSeverTagAlreadyExist for another tag. A
  // rebalance brings away what a tagged server has, and new tables have nothing there.
  async::Task<Status> tag_servers(std::vector<model::ServerId> servers, model::ServerTag tag,
                                  async::Deadline deadline);
  // kSeverTagNotExist: a server has the other tag.
  async::Task<Status> untag_servers(std::vector<model::ServerId> servers, model::ServerTag tag,
                                    async::Deadline deadline);
  // Who leads the bucket then. kIneligibleReplica: that server can't, or rows would be lost.
  // kUnsupportedVersion from Fluss's servers, which never accept that.
  async::Task<Result<model::ServerId>> elect_leader(model::TableBucket bucket, ElectLeader options,
                                                    async::Deadline deadline);

  // ACLs. kSecurityDisabled unless the servers have authorizer.enabled. Creating and dropping needs ALL on
  // the cluster or on the rule's database. A rule that exists already is left as it is.
  async::Task<Status> create_acls(std::vector<auth::Acl> acls, async::Deadline deadline);
  // The matching rules on resources that the caller may describe, sorted.
  async::Task<Result<std::vector<auth::Acl>>> list_acls(auth::AclFilter filter, async::Deadline deadline);
  // Returns the rules that were dropped.
  async::Task<Result<std::vector<auth::Acl>>> drop_acls(std::vector<auth::AclFilter> filters,
                                                        async::Deadline deadline);

  // Users of SASL listeners. Only salted verifiers are sent, never the password. kUnsupportedVersion from
  // Fluss servers.
  async::Task<Result<std::vector<UserInfo>>> list_users(async::Deadline deadline);
  async::Task<Status> create_user(std::string name, std::string password, IfExists if_exists,
                                  async::Deadline deadline);
  // Open connections of the user stay open.
  async::Task<Status> set_password(std::string name, std::string password, async::Deadline deadline);
  // Closes the user's connections. ACLs that name the user remain.
  async::Task<Status> drop_user(std::string name, IfMissing if_missing, async::Deadline deadline);

 private:
  Connection& connection_;
  uint64_t mirror_ = 0;
  std::string worker_;
};

}  // namespace strom::client
