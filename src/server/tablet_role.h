// TabletRole: what makes a process a tablet server: its data directories, the states of primary-key tables,
// its entry among the servers of the cluster, and what it does by the clock. Lives on: the home shard.
// Upstream counterpart: tablet/TabletServer.
#pragma once

#include <functional>
#include <memory>

#include "base/metrics.h"
#include "base/options.h"
#include "rpc/channel.h"
#include "server/cluster/failure_reports.h"
#include "server/cluster/membership.h"
#include "server/maintenance.h"
#include "server/shard.h"
#include "server/status/table_metrics.h"
#include "server/storage/inventory_store.h"
#include "server/storage/kv_snapshots.h"
#include "server/storage/log_tiering.h"

namespace strom::server {

class WalService;

// Makes what holds the states of primary-key tables, with the open files of the process. Both outlive it.
using MakeStores = std::function<std::unique_ptr<kv::Stores>(async::Runtime& runtime, log::FileCache& files)>;

class TabletRole {
 public:
  // All outlive it.
  TabletRole(async::Runtime& runtime, const Options& options, MetricRegistry& metrics)
      : runtime_(runtime), options_(options), metrics_(metrics) {}

  // Takes the data directories and looks at what is there. `open_files`: how many may be kept open.
  async::Task<Status> open_directories(model::ServerId server, size_t open_files);
  const model::ServerLife& life() const { return directories_->life(); }
  // Waits until no other process has the server's ID. Nothing may be written under that ID before.
  async::Task<Status> claim_id(metastore::Metastore& metastore, model::ServerId server);
  // Puts logs of tables that are gone aside, loads the log inventory, and makes the stores of states.
  async::Task<Status> open_stores(metastore::Metastore& metastore, MakeStores make_stores);
  // Plants a fault for the simulation to find. To be called before add_parts().
  void ignore_transaction_numbers() { checks_transaction_numbers_ = false; }
  // To be called for each shard before the first request.
  void add_parts(Shard& shard, size_t index, model::ServerId server);
  void connect(Shard& shard, const MetricScope& server);

  // To be called before enter_cluster(). `open_files` opens the remote directory with that many connections.
  void add_wal(std::span<const std::unique_ptr<Shard>> shards, metastore::Metastore& metastore,
               rpc::Channel& coordinator,
               std::function<Result<std::unique_ptr<fs::FileSystem>>(size_t)> open_files);
  // Null before that.
  WalService* wal() const { return wal_.get(); }
  // To be called after add_wal(), before a coordinator elsewhere can poll the server.
  void monitor_stalls(std::span<const std::unique_ptr<Shard>> shards, Home& place);

  // From here on the coordinator knows the server, and gives it replicas.
  async::Task<Status> enter_cluster(const ServerFacts& facts) { return membership_->enter(facts.endpoints); }
  // To be called when the session with the metadata store has ended: the server registers again.
  void session_expired() {
    if (membership_ != nullptr) membership_->renew();
  }
  // Begins with what is done by the clock. `options` may change while it runs.
  void start_work(const Services& home, rpc::Channel& coordinator, const Options& options);
  // Asks the coordinator to let others lead the buckets of this server, while it still serves them. Without
  // an answer it gives up after some tries.
  async::Task<void> hand_over();
  async::Task<void> stop_work();
  // Between start_work() and stop_work().
  KvSnapshots& kv_snapshots() { return *kv_snapshots_; }
  LogTiering& log_tiering() { return *tiering_; }
  // After the replicas were closed.
  async::Task<Status> close_directories();
  // After the metadata store was closed.
  async::Task<void> close_inventory();

  // An error, with its reason, when no data directory takes writes any more, or the server has lost its ID.
  // Any thread.
  Status health() const;
  const log::DataDirectories& directories() const { return *directories_; }

 private:
  void directory_failed();

  async::Runtime& runtime_;
  const Options& options_;
  MetricRegistry& metrics_;
  std::unique_ptr<log::FileCache> files_;
  std::unique_ptr<log::DataDirectories> directories_;
  std::unique_ptr<InventoryStore> inventory_;
  std::unique_ptr<kv::Stores> stores_;
  std::shared_ptr<kv::RowCachePool> row_caches_;
  std::unique_ptr<FailureReports> failures_;  // since the first add_parts()
  std::shared_ptr<ScannerCount> scanner_count_;
  std::shared_ptr<remote::ReaderCount> remote_readers_ = std::make_shared<remote::ReaderCount>(0);
  std::unique_ptr<Membership> membership_;
  std::unique_ptr<Maintenance> maintenance_;
  std::unique_ptr<KvSnapshots> kv_snapshots_;
  std::unique_ptr<LogTiering> tiering_;
  std::shared_ptr<WalService> wal_;
  std::shared_ptr<StallMonitor> stalls_;
  std::unique_ptr<TableMetrics> table_metrics_;
  Peers* home_peers_ = nullptr;
  rpc::Channel* coordinator_ = nullptr;  // since start_work()
  bool checks_transaction_numbers_ = true;
};

}  // namespace strom::server
