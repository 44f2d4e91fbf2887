// What the handlers of one process share, and what those of one shard share.
//   Home          the coordinator and the metadata store, on the home shard (0)
//   TabletShard   a shard's replicas, waiting fetches, open scanners and metadata cache
//   Services      what one shard's handlers are made with: how to reach all of it
// A handler runs on the shard of its connection and reaches other shards with Services::home() and
// Services::tablet(). Upstream counterpart: RpcServiceBase and the fields of TabletService and
// CoordinatorService.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "async/sharded.h"
#include "async/turns.h"
#include "coordinator/coordinator.h"
#include "coordinator/remote.h"
#include "coordinator/salvage.h"
#include "fs/file_system.h"
#include "metastore/metastore.h"
#include "model/endpoint.h"
#include "replica/fetch_wait.h"
#include "replica/replica_set.h"
#include "server/core/disk_guard.h"
#include "server/core/last_registrations.h"
#include "server/core/metadata_cache.h"
#include "server/core/metrics.h"
#include "server/core/placement.h"
#include "server/core/stale_writes.h"
#include "server/core/write_gate.h"

namespace strom::auth {
class AccessControl;
}  // namespace strom::auth

namespace strom::coordinator {
class IngestPort;
class Lake;
class LakePort;
class Pipelines;
}  // namespace strom::coordinator

namespace strom::objectstore {
class S3FileSystem;
}  // namespace strom::objectstore

namespace strom::rpc {
class Activities;
}  // namespace strom::rpc

namespace strom::server {

class BatchOrder;
namespace backup {
class Backup;
class DeferredDeletions;
}  // namespace backup

class AccessStore;
class ClientFaults;
class DroppedTables;
class DynamicOptions;
class FailedDeletions;
class FetchSessionPool;
class GroupShard;
class HistoricalBuckets;
class CatalogListener;
class Identity;
class KafkaShard;
class KvSnapshots;
class LogTiering;
class Readiness;
class Scanners;
class Rebuilds;
class Refills;
class Replacements;
class ServerList;
class ServerTls;
class StallMonitor;
class StoreActivity;
class TransactionShard;
class WalKeeper;
class WalService;

struct Home {
  metastore::Metastore& metastore;
  async::EventLoop& loop;
  // While this process leads the coordinators, or is about to. A request that works with one holds on to it.
  std::shared_ptr<coordinator::Coordinator> coordinator = nullptr;
  std::shared_ptr<coordinator::Remote> remote = nullptr;
  std::shared_ptr<coordinator::Salvage> salvage = nullptr;
  std::function<async::Task<Status>()> await_fence_check = nullptr;  // see backup::WriteFence
  std::shared_ptr<coordinator::Lake> lake = nullptr;
  std::shared_ptr<backup::Backup> backup = nullptr;
  std::shared_ptr<coordinator::Pipelines> pipelines = nullptr;
  std::shared_ptr<WalKeeper> wal = nullptr;
  std::shared_ptr<DroppedTables> dropped = nullptr;
  std::shared_ptr<Replacements> replacements = nullptr;
  std::shared_ptr<Refills> refills = nullptr;
  std::shared_ptr<Rebuilds> rebuilds = nullptr;
  DynamicOptions* options = nullptr;                                 // set before requests come
  AccessStore* access = nullptr;                                     // likewise
  std::map<std::string, std::weak_ptr<async::Turns>> counters = {};  // being advanced; see reserve_range()
  ServerList* servers = nullptr;                                     // of a pure coordinator
  Readiness* readiness = nullptr;                                    // null on a standalone server
  std::map<std::string_view, std::pair<int64_t, int64_t>> spare_ids = {};  // see keep_spare_ids()
  LastLakeRegistrations lake_registrations = {};
  std::map<model::TableId, bool> restored_tables = {};  // see backup::awaits_salvage_check()
  bool writes_spool = false;
  // These belong to a tablet server. All but the first are null during startup.
  const log::DataDirectories* directories = nullptr;
  WalService* wal_service = nullptr;
  LogTiering* log_tiering = nullptr;
  KvSnapshots* kv_snapshots = nullptr;
  StallMonitor* stalls = nullptr;  // null on a standalone server
};

inline Error no_coordinator() {
  return make_error(ErrorCode::kNotCoordinatorLeader,
                    "this is not the active coordinator; refresh the metadata and retry");
}

// With this code, clients of all protocols ask another server.
inline Error stale_metadata() {
  return make_error(ErrorCode::kNetwork,
                    "this server has lost its buckets to other leaders, and the coordinator's updates do not "
                    "reach it; connect to another");
}

struct TabletShard {
  struct FailedRestore {
    model::PhysicalTablePath path;
    std::string reason;
    async::Instant at;
  };

  MetadataCache& metadata;
  replica::ReplicaSet& replicas;
  replica::FetchWaits& waits;
  Scanners& scanners;
  // The highest coordinator epoch that this server has seen. Used on the home shard only, where all orders
  // are checked.
  model::CoordinatorEpoch coordinator_epoch;
  // What clients may write to the buckets that are led here, for each data directory.
  std::map<const log::LogDirectory*, WriteAllowance> disks = {};
  RowRequests requests = {};  // of clients whose connections are here
  // The way from this shard to the one that leads; null where this process is a coordinator, too.
  rpc::Channel* coordinator = nullptr;
  StaleWrites stale_writes = {};
  bool read_through = true;                                 // strom.remote.read-through
  std::shared_ptr<HistoricalBuckets> historical = nullptr;  // created by the first request for one
  bool has_roles = false;           // a coordinator has sent this process its roles and all metadata
  KafkaShard* kafka = nullptr;      // null without a Kafka listener
  WriteGate* write_gate = nullptr;  // null only in tests
  GroupShard* groups = nullptr;     // set before requests come
  bool has_stale_metadata = false;  // see LeadershipCheck
  // It is set before requests come.
  TransactionShard* transactions = nullptr;
  // The last download of a KV snapshot has failed for these buckets.
  std::map<model::TableBucket, FailedRestore> failed_restores = {};
};

// Facts about this process that don't change while it runs.
struct ServerFacts {
  model::ServerId server;
  model::ServerLife life;                  // of a tablet server
  std::vector<model::Endpoint> endpoints;  // as clients reach them
  std::string remote_data_dir;
  std::string rack = {};                            // tablet-server.rack
  const MetricRegistry* metric_registry = nullptr;  // never null in a started server
  const ServerTls* tls = nullptr;                   // never null in a started server
  fs::FileSystem* remote = nullptr;                 // that directory; any shard
  bool standalone = false;                          // it plays both roles
  coordinator::LakePort* lake = nullptr;            // home shard; may be null
  const CatalogListener* catalog = nullptr;         // It may be null.
  auth::AccessControl* access = nullptr;            // any thread
  Identity* identity = nullptr;                     // any thread
  objectstore::S3FileSystem* s3 = nullptr;          // what `remote` wraps, if the server uses S3
  // With strom.backup.dir: that directory, and `remote` as what it then is.
  std::string backup_dir = {};
  backup::DeferredDeletions* deletions = nullptr;
  FailedDeletions* failed_deletions = nullptr;  // any thread
  std::shared_ptr<WriteGate> write_gate = std::make_shared<WriteGate>();
  bool writes_descriptors = false;                             // see Backends
  coordinator::IngestPort* ingest = nullptr;                   // home shard; may be null
  std::shared_ptr<BatchOrder> batch_order = nullptr;           // never null in a started server
  std::shared_ptr<ClientFaults> client_faults = nullptr;       // never null in a started server
  StoreActivity* store_activity = nullptr;                     // of `remote`
  std::shared_ptr<FetchSessionPool> fetch_sessions = nullptr;  // never null in a started tablet server
  // It grows whenever this process learns of a changed table or partition. Any thread.
  std::shared_ptr<std::atomic<uint64_t>> table_changes = std::make_shared<std::atomic<uint64_t>>(0);
  size_t max_request_bytes = SIZE_MAX;                    // netty.server.max-request-size
  std::shared_ptr<rpc::Activities> activities = nullptr;  // never null in a started server
};

class Services {
 public:
  Services(async::Runtime& runtime, size_t shard, async::Sharded<Home>& home,
           async::Sharded<TabletShard>& tablets, const MetadataCache& metadata, const ServerFacts& facts)
      : runtime_(runtime),
        shard_(shard),
        home_(home),
        tablets_(tablets),
        metadata_(metadata),
        facts_(facts) {}

  async::Runtime& runtime() const { return runtime_; }
  async::EventLoop& loop() const { return runtime_.loop(shard_); }
  size_t shard() const { return shard_; }
  const ServerFacts& facts() const { return facts_; }
  // What this shard was told of the cluster. Empty on a pure coordinator, which tells others.
  const MetadataCache& metadata() const { return metadata_; }
  model::Timestamp now() const { return model::Timestamp(runtime_.clock().wall_ms()); }

  // Runs `function(Home&)`, which returns a Result<T> or a Task of one, on the home shard. The function owns
  // what it uses.
  template <class F>
  auto home(F function) const {
    return home_.on(loop(), 0, std::move(function), stopping);
  }
  // The same from the loop of another shard.
  template <class F>
  auto home_from(async::EventLoop& caller, F function) const {
    return home_.on(caller, 0, std::move(function), stopping);
  }

  // --- of a tablet server; a pure coordinator has no tablet shards
  // The shard that owns a bucket.
  size_t owner(const model::TableBucket& bucket) const { return shard_of(bucket, tablets_.size()); }
  size_t tablet_shards() const { return tablets_.size(); }
  // This shard's own.
  TabletShard& tablet() const { return tablets_.local(shard_); }
  // Runs `function(TabletShard&)` on `shard`; `refused`, or what it returns, is the value when that shard is
  // stopping.
  template <class F, class Refused>
  auto tablet(size_t shard, F function, Refused refused) const {
    return tablets_.on(loop(), shard, std::move(function), std::move(refused));
  }

  // Checks an order's epoch and remembers it. kInvalidCoordinator: the order is of a coordinator that was
  // replaced.
  async::Task<Status> fence(model::CoordinatorEpoch epoch) const {
    return tablet(0, [epoch](TabletShard& shard) { return check_epoch(shard, epoch); }, stopping);
  }

  static Error stopping() {
    return make_error(ErrorCode::kNetwork, "the server is shutting down; connect to another or retry later");
  }

 private:
  static Status check_epoch(TabletShard& shard, model::CoordinatorEpoch epoch) {
    if (epoch < shard.coordinator_epoch) {
      return make_error(ErrorCode::kInvalidCoordinator,
                        "stale coordinator epoch {} in control request; the current epoch is {}", epoch,
                        shard.coordinator_epoch);
    }
    shard.coordinator_epoch = epoch;
    return {};
  }

  async::Runtime& runtime_;
  size_t shard_;
  async::Sharded<Home>& home_;
  async::Sharded<TabletShard>& tablets_;
  const MetadataCache& metadata_;
  const ServerFacts& facts_;
};

}  // namespace strom::server
