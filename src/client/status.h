// StatusClient: the state of a Strom cluster, its servers, tables and buckets. Each call is one attempt at a
// bootstrap server, which asks the others: it describes an outage instead of waiting for its end. Fluss
// servers return kUnsupportedVersion. rpc/proto/status.proto lists the values of the strings. Lives on: the
// connection's loop.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/connection.h"

namespace strom::client {

struct DataDirectoryStatus {
  std::string path;
  int64_t total_bytes = 0;  // of its file system; 0 if unknown
  int64_t free_bytes = 0;
  double write_limit_ratio = 1;
  bool write_locked = false;
  std::string offline_reason = {};  // empty while it is online
};

struct RemoteStorageStatus {
  std::string root;
  std::string state;  // "ok", "disabled", "failing", "misconfigured", "unshared"
  std::string error = {};
  std::string config_key = {};  // the option to correct
  int64_t backlog_bytes = 0;
};

struct ClientSoftware {
  std::string name;
  std::string version;
  std::string last_address = {};
};

// Client traffic since the server started.
struct TrafficTotals {
  int64_t bytes_in = 0;
  int64_t bytes_out = 0;
  int64_t rows_in = 0;
  int64_t rows_out = 0;
};

struct EffectiveOption {
  std::string value;   // "******" for a secret
  std::string source;  // "default", "file", "command-line", "dynamic"
};

struct ServerStatus {
  std::string version;
  Millis uptime{0};
  Millis cpu_time{0};
  int64_t resident_bytes = 0;
  int64_t open_files = 0;
  int64_t max_open_files = 0;
  std::string advertised_listeners;  // "NAME://host:port,..."
  std::string bind_listeners;
  std::vector<DataDirectoryStatus> directories;
  RemoteStorageStatus remote;
  std::vector<ClientSoftware> clients;
  TrafficTotals traffic;
  std::map<std::string, EffectiveOption> config;  // only from StatusClient::server()
  // Likewise: the time until the certificates in each PEM file expire, by the server's clock.
  std::map<std::string, Millis> certificates = {};
};

struct ClusterMember {
  model::ServerId id;  // kNoServer for the coordinator
  std::string state;   // "live", "stopping", "unreachable", "missing"
  std::optional<async::Address> address = std::nullopt;
  std::optional<std::string> rack = std::nullopt;
  std::optional<std::string> tag = std::nullopt;
  int32_t replicas = 0;
  int32_t leaders = 0;
  std::optional<ServerStatus> status = std::nullopt;
};

struct HealthIssue {
  std::string code;
  std::string severity;  // "red", "yellow", or "green" for a notice
  std::string message;
};

struct BucketCounts {
  int32_t buckets = 0;
  int32_t active_leaders = 0;
  int32_t replicas = 0;
  int32_t in_sync_replicas = 0;
};

struct MetadataMember {
  std::string name;
  std::string address;
  bool leader = false;
  bool learner = false;
  std::string error = {};    // empty while it is healthy
  std::string version = {};  // empty if it does not respond
  int64_t size_bytes = 0;
  int64_t quota_bytes = 0;  // 0 if unknown
};

// Only etcd has members and alarms.
struct MetadataStoreStatus {
  std::string kind;  // "embedded", "etcd", "zookeeper"
  bool connected = false;
  std::vector<MetadataMember> members = {};
  std::vector<std::string> alarms = {};
};

struct ClusterOverview {
  std::string health;  // "green", "yellow", "red"
  std::vector<HealthIssue> issues;
  std::vector<ClusterMember> tablet_servers;  // by ID, missing ones included
  // Both are unset without an active coordinator.
  std::optional<ClusterMember> coordinator;
  std::optional<BucketCounts> counts;
  bool standalone = false;
  std::optional<MetadataStoreStatus> metadata_store = std::nullopt;  // unset from older servers
};

// Of the leader replicas of a table, or of one bucket.
struct StorageUsage {
  int64_t rows = 0;
  int64_t local_log_bytes = 0;
  int64_t remote_log_bytes = 0;
  int64_t kv_bytes = 0;
  int64_t upload_backlog_bytes = 0;
  int64_t lake_pending_records = 0;
  std::string upload_error = {};
  bool is_counted = true;  // false for a topic with transactions, whose `rows` are incomplete
};

struct TableStatus {
  model::TablePath path;
  model::Timestamp created = model::kNoTimestamp;
  bool has_primary_key = false;
  bool has_bucket_key = false;
  bool lake_enabled = false;
  std::string log_format = "ARROW";
  int32_t bucket_count = 1;  // per partition
  int32_t replication_factor = 1;
  BucketCounts counts = {};
  StorageUsage usage = {};
  int64_t max_bucket_bytes = 0;
  int64_t misrouted_keys = 0;     // written to the wrong bucket since the servers started
  int64_t misrouted_lookups = 0;  // looked up in the wrong bucket since the servers started
};

struct LeaderStatus {
  std::optional<model::Offset> log_start;  // unknown until the leader has read its remote manifest
  model::Offset local_start;
  model::Offset high_watermark;
  model::Offset log_end;
  std::optional<model::Offset> remote_end;
  std::optional<model::Offset> lake_end;
  StorageUsage usage;
  std::optional<model::Offset> last_stable = std::nullopt;  // only while a Kafka transaction is open
};

struct BucketStatus {
  model::PhysicalTablePath path;
  model::BucketId bucket;
  std::string state;  // "online", "under_replicated", "activating", "leaderless", "lost"
  std::optional<model::ServerId> leader;
  std::vector<model::ServerId> replicas;
  std::vector<model::ServerId> isr;
  std::vector<model::ServerId> offline_replicas;
  std::optional<LeaderStatus> leader_status;
};

struct BucketQuery {
  std::optional<model::TablePath> table = std::nullopt;  // unset: all tables
  bool unhealthy_only = false;
  bool with_leader_status = false;
};

class StatusClient {
 public:
  explicit StatusClient(Connection& connection) : connection_(connection) {}

  // Succeeds while any other server is down, the coordinator included.
  async::Task<Result<ClusterOverview>> cluster(async::Deadline deadline);
  // With its configuration. kNoServer is the active coordinator. kServerNotExist.
  async::Task<Result<ServerStatus>> server(model::ServerId id, async::Deadline deadline);
  // These need the active coordinator. Results of more than 10,000 entries are read in pages, between which
  // the cluster may change. kTableNotExist.
  async::Task<Result<std::vector<TableStatus>>> tables(async::Deadline deadline);
  async::Task<Result<std::vector<BucketStatus>>> buckets(BucketQuery query, async::Deadline deadline);

  // Connects to the address that a server advertises, and checks that this server responds there.
  async::Task<Status> probe(model::ServerId id, async::Deadline deadline);

 private:
  Connection& connection_;
};

}  // namespace strom::client
