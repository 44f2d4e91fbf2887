// Server: one process: a coordinator, a tablet server, or both, wired to a runtime and a metadata store. What
// the binary runs, and what the simulator runs.
//     auto server = co_await Server::start(runtime, options, metrics, {open_store, make_stores});
//     ...                                                        // on the home shard's loop
//     co_await server->stop();                                   // before it is destroyed
// Upstream counterparts: TabletServer, CoordinatorServer, ServerBase.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/metrics.h"
#include "base/options.h"
#include "rpc/channel.h"
#include "server/backup/write_fence.h"
#include "server/cluster/store_check.h"
#include "server/coordinator_role.h"
#include "server/metadata/dynamic_options.h"
#include "server/shard.h"
#include "server/storage/verified_remote.h"
#include "server/tablet_role.h"
#include "server/test_port.h"

namespace strom::server {

class CatalogListener;
class ServerAccess;
class StatusService;
struct ClusterStorage;

// What a process does. Both: `strom server`, which needs nobody else.
struct Roles {
  bool coordinator = true;
  bool tablet_server = true;
  bool both() const { return coordinator && tablet_server; }
};

// Opens the metadata store for the home shard's loop, again when a session has expired. `data_dir` is where
// an embedded one may keep its files.
using OpenMetastore = std::function<async::Task<Result<std::unique_ptr<metastore::Metastore>>>(
    async::Runtime& runtime, async::EventLoop& loop, std::string data_dir)>;
// Opens the remote directory: fs::open_file_system, or the simulator's.
using OpenRemote =
    std::function<Result<std::unique_ptr<fs::FileSystem>>(async::Runtime& runtime, const std::string& root)>;

// What a server is given besides its runtime.
struct Backends {
  OpenMetastore open_metastore;
  MakeStores make_stores;  // of a tablet server
  OpenRemote open_remote = fs::open_file_system;
  coordinator::LakePort* lake = nullptr;  // outlives the server; without it, tables cannot enable the lake
  bool writes_descriptors = false;        // the coordinator keeps table descriptors in the remote directory
  coordinator::IngestPort* ingest = nullptr;  // outlives the server; without it, no pipeline runs
  const CatalogListener* catalog = nullptr;   // It outlives the server, and may be null.
  bool exports_health = false;                // Health is checked periodically, for its metrics.
  bool checks_transaction_numbers = true;     // See Replica::Config.
};

class Server {
 public:
  // Returns when the server answers requests. The error says what must be changed. All arguments outlive the
  // server.
  static async::Task<Result<std::unique_ptr<Server>>> start(async::Runtime& runtime, const Options& options,
                                                            MetricRegistry& metrics, Backends backends,
                                                            Roles roles = {});
  ~Server();

  // Refuses new requests, ends those that wait, writes everything down. Clean when nothing went wrong.
  async::Task<Status> stop();

  // The addresses that clients connect to, with the ports that were chosen.
  const std::vector<model::Endpoint>& endpoints() const { return facts_.endpoints; }
  // An error, with its reason, when the server runs but can't do its work: no data directory takes writes.
  // Any thread.
  Status health() const { return tablet_ != nullptr ? tablet_->health() : Status(); }
  // An error, with its reason, unless the cluster counts on this server. From any loop.
  async::Task<Status> check_ready(async::EventLoop& caller) const;
  // Serves the body of a LOOKUP on the shard of its one bucket, as if `connection` had sent it, but without
  // quotas. Only on a tablet server; from any loop.
  async::Task<Result<Slice>> look_up(async::EventLoop& caller,
                                     std::shared_ptr<const rpc::ConnectionInfo> connection,
                                     model::TableBucket bucket, Slice request) const;
  size_t shards() const { return shards_.size(); }
  // For the HTTP and test ports; used on the home shard's loop.
  const Services& services() const { return *shards_[0]->services; }
  // Whether this process leads the coordinators, and its coordinator.
  bool leads() const { return home_->coordinator != nullptr && home_->coordinator->leads(); }
  coordinator::Coordinator& coordinator() { return *home_->coordinator; }

 private:
  Server(async::Runtime& runtime, const Options& options, MetricRegistry& metrics, Roles roles);
  async::Task<Status> start(Backends backends);
  async::Task<Status> open_storage(Backends backends);
  async::Task<Status> open_metastore(OpenMetastore open, const ClusterStorage& storage);
  async::Task<Result<std::unique_ptr<metastore::Metastore>>> admit_session(
      async::Task<Result<std::unique_ptr<metastore::Metastore>>> opening, const ClusterStorage* first);
  async::Task<Status> join_cluster(const ClusterStorage& storage, metastore::Metastore& store);
  Result<std::unique_ptr<fs::FileSystem>> open_remote(std::optional<size_t> connections);
  Status prepare_backup();
  void watch_identity();
  async::Task<Status> refresh_remote_roots();
  Status listen();
  MetricScope metric_scope() const;
  void make_shards();
  async::Task<Status> start_roles();
  async::Task<Status> accept_standalone();
  // What a process does that is one of several.
  void watch_cluster();
  // Reads what stands at `path` now and whenever it changes.
  void follow(std::string_view path, std::function<async::Task<Status>()> take);
  void accept();
  // server_stop.cc
  async::Task<void> on_each_shard(async::Task<void> (*stop)(Shard&));

  async::Runtime& runtime_;
  const Options& options_;
  MetricRegistry& metrics_;
  const Roles roles_;
  ServerFacts facts_;
  Identity identity_;
  model::StoreGeneration store_generation_;
  std::unique_ptr<StoreCheck> store_check_;  // null if the store is embedded
  std::unique_ptr<ServerTls> tls_;
  std::unique_ptr<ServerAccess> access_;
  size_t max_connections_ = 0;
  OpenRemote open_other_remote_;  // unless the server uses S3
  std::unique_ptr<fs::FileSystem> remote_;
  VerifiedRemote* verified_remote_ = nullptr;  // remote_, once the cluster ID is known
  std::unique_ptr<metastore::Metastore> metastore_;
  std::unique_ptr<TabletRole> tablet_;  // null on a pure coordinator
  std::vector<std::pair<std::string, std::unique_ptr<async::Listener>>>
      listeners_;  // bound, not accepting yet
  std::vector<std::unique_ptr<Shard>> shards_;
  std::unique_ptr<Home> home_;
  std::unique_ptr<async::Sharded<TabletShard>> tablets_;
  std::unique_ptr<async::Sharded<Home>> homes_;
  std::unique_ptr<DynamicOptions> dynamic_options_;
  std::unique_ptr<StatusService> status_;
  std::unique_ptr<backup::WriteFence> write_fence_;  // of a tablet server
  std::unique_ptr<ServerList> server_list_;          // of a pure coordinator
  std::unique_ptr<Readiness> readiness_;             // null on a standalone server
  std::unique_ptr<rpc::Channel> own_channel_;        // from this process to itself
  std::unique_ptr<CoordinatorRole> coordinator_;     // null on a pure tablet server
  std::vector<std::unique_ptr<rpc::Acceptor>> acceptors_;
  std::unique_ptr<TestPort> test_port_;  // null unless it is configured
};

}  // namespace strom::server
