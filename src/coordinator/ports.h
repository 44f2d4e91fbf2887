// What the coordinator needs of those around it: ControlClient carries its orders to the tablet servers.
// Implemented by server/coordinator over rpc::Channel, and by a recorder in tests. Upstream counterpart:
// coordinator/{CoordinatorRequestBatch,CoordinatorChannelManager}.
#pragma once

#include <vector>

#include "async/deadline.h"
#include "async/task.h"
#include "coordinator/stall/findings.h"
#include "coordinator/state.h"

namespace strom::coordinator {

// Who leads a bucket from now on, for the servers that have a replica of it.
struct BucketLeadership {
  PhysicalTablePath path;
  TableBucket bucket;
  std::vector<ServerId> replicas;
  LeaderAndIsr leadership;
  model::Offset snapshot_offset{0};  // of the newest KV snapshot; set by the Sender
  bool accept_loss = false;          // the operator elected this leader, whatever its log lacks
  int32_t bucket_count = 0;          // of its table or partition; set by the Sender
  bool diskless = false;             // set by the Sender
  friend bool operator==(const BucketLeadership&, const BucketLeadership&) = default;
};

struct ReplicaStop {
  TableBucket bucket;
  bool delete_data = false;  // of this server
  LeaderEpoch leader_epoch;
  bool is_dropped = false;     // the bucket is gone, and with it what it has in the remote directory
  LeaderEpoch loss_epoch{-1};  // of a bucket that has moved to other servers
  friend bool operator==(const ReplicaStop&, const ReplicaStop&) = default;
};

// News for the metadata caches of all servers. Tables, partitions and buckets are deltas; the live servers,
// which the client adds from the State, always come whole.
struct MetadataUpdate {
  struct Partition {
    TableId table;
    std::string name;
    PartitionId id;
    int32_t bucket_count = 0;  // set by the Sender
  };
  std::vector<model::TableInfo> tables;
  std::vector<Partition> partitions;
  std::vector<BucketLeadership> buckets;
  std::vector<std::pair<TablePath, TableId>> dropped_tables;
  std::vector<Partition> dropped_partitions;
  bool is_complete = false;  // what else a server knows is gone: it did not hear of every drop
};

// A tablet server, and which start of it is meant: to another one the order says nothing (INV-4).
struct Receiver {
  ServerId server;
  model::Incarnation incarnation = model::kNoIncarnation;
};

struct LogEnd {
  model::Offset offset;
  bool incomplete = false;  // the replica is offline because its log lacks committed rows
  // The log is known to be committed below this offset. Incomplete and diskless logs report none, nor do
  // earlier releases.
  std::optional<model::Offset> committed = std::nullopt;
  // This is the answer to LogQuestion::kLeaderEpoch. Incomplete logs and earlier releases give none.
  std::optional<LeaderEpoch> epoch = std::nullopt;
  // A more recent log has other rows at the same offsets. It is unset unless LogSurvey has compared the logs.
  std::optional<bool> superseded = std::nullopt;
};
using LogEnds = std::map<TableBucket, LogEnd>;

// The values are offset types of LIST_OFFSETS, whose timestamp carries the argument.
enum class LogQuestion : int16_t {
  kLeaderEpoch = 1001,    // the last one in which the log matched its leader's, or -1
  kBatchChecksum = 1002,  // of the batch with the given offset, or -1 if the local log lacks it
  kIntactLength = 1003,   // log::salvaged_length() with the given max_start, or -1 if a read fails
};

// What a replica must do before it can serve as leader, from most to least.
enum class StoreReadiness : uint8_t {
  kRemote,  // download a KV snapshot or a remote changelog
  kLocal,   // replay its local changelog
  kWarm,    // next to nothing; always so in a log table
};

// A replica as its server describes it. docs/decisions/0049-self-healing.md.
struct ReplicaReport {
  // kUnknown: the server's release does not report. All other fields are then unset.
  enum class Role : uint8_t { kUnknown, kOffline, kFollower, kLeader };
  Role role = Role::kUnknown;
  // Of its role. If it is offline: an epoch in which it will never lead.
  LeaderEpoch epoch{-1};
  model::Offset log_end{0};
  std::optional<model::Offset> committed = std::nullopt;   // the high watermark, if that can be trusted
  std::optional<model::Offset> sealed_end = std::nullopt;  // of a log not opened since a graceful shutdown
  StoreReadiness store = StoreReadiness::kRemote;
  bool keeps_standbys = false;    // strom.kv.standby.enabled
  bool remote_available = false;  // remote storage has just answered, or the store is warm
};
using ReplicaReports = std::map<TableBucket, ReplicaReport>;

// For the replicas of a lake table: a new snapshot, or one of two requests, which ignore the offsets.
struct LakeNotice {
  int64_t snapshot_id = -1;
  model::LakeOffsets offsets = {};
  bool flush = false;  // fsync the logs
  // A leader whose whole log is in the lake rejects writes for this long; 0 lifts the seal.
  std::optional<Millis> seal = std::nullopt;
  bool reload = false;  // read the table's lake node again
};

class ControlClient {
 public:
  virtual ~ControlClient() = default;
  // The buckets that the server could not take over, each with the reason; an Error when the server didn't
  // answer.
  virtual async::Task<Result<std::vector<std::pair<TableBucket, Error>>>> notify_leaders(
      Receiver to, CoordinatorEpoch epoch, std::vector<BucketLeadership> buckets,
      async::Deadline deadline) = 0;
  virtual async::Task<Status> update_metadata(
      Receiver to, CoordinatorEpoch epoch, std::map<ServerId, model::TabletServerRegistration> live_servers,
      MetadataUpdate update, async::Deadline deadline) = 0;
  // The replicas that are stopped and, where asked, deleted.
  virtual async::Task<Result<std::vector<TableBucket>>> stop_replicas(Receiver to, CoordinatorEpoch epoch,
                                                                      std::vector<ReplicaStop> replicas,
                                                                      async::Deadline deadline) = 0;
  // Where the logs of the server's replicas end; those that it can't tell are missing.
  virtual async::Task<Result<LogEnds>> log_ends(Receiver to, std::vector<TableBucket> buckets,
                                                async::Deadline deadline) = 0;
  virtual async::Task<Result<int64_t>> ask_log(ServerId server, TableBucket bucket, LogQuestion question,
                                               model::Offset argument, async::Deadline deadline) = 0;
  // Replicas that the server has not opened yet are missing. Without buckets, it checks the connection.
  virtual async::Task<Result<ReplicaReports>> report_replicas(Receiver to, std::vector<TableBucket> buckets,
                                                              async::Deadline deadline) = 0;
  // Returns nothing if the server's release reports no findings.
  virtual async::Task<Result<std::optional<Findings>>> poll_findings(Receiver to, CoordinatorEpoch epoch,
                                                                     StallPoll poll,
                                                                     async::Deadline deadline) = 0;
  // All snapshots of a bucket have what its changelog says before `min_retained`.
  virtual async::Task<Status> notify_snapshot(Receiver to, CoordinatorEpoch epoch, TableBucket bucket,
                                              model::Offset min_retained, async::Deadline deadline) = 0;
  // Returns the buckets that were sealed.
  virtual async::Task<Result<std::vector<TableBucket>>> notify_lake(Receiver to, CoordinatorEpoch epoch,
                                                                    LakeNotice notice,
                                                                    async::Deadline deadline) = 0;
};

}  // namespace strom::coordinator
