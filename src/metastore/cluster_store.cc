#include "metastore/cluster_store.h"

#include "metastore/etcd/etcd.h"
#include "metastore/zookeeper.h"

namespace strom::metastore {

namespace {

bool names_etcd(const Options& options) { return !options.get(option::kEtcdEndpoints).empty(); }

}  // namespace

Result<StoreKind> configured_store(const Options& options) {
  const bool names_zookeeper = !options.get(option::kZooKeeperAddress).empty();
  if (!names_etcd(options)) return names_zookeeper ? StoreKind::kZooKeeper : StoreKind::kEmbedded;
  if (!names_zookeeper) return StoreKind::kEtcd;
  return make_error(ErrorCode::kInvalidConfig,
                    "strom.etcd.endpoints and zookeeper.address are both set; keep only the store that holds "
                    "this cluster's metadata");
}

async::Duration session_timeout(const Options& options) {
  return options.get(names_etcd(options) ? option::kEtcdSessionTimeout : option::kZooKeeperSessionTimeout);
}

async::Duration stall_timeout(const Options& options) {
  if (!options.is_set(option::kStallTimeout)) return session_timeout(options);
  return options.get(option::kStallTimeout);
}

OpenClusterStore cluster_store(const Options& options, StoreUser user) {
  if (names_etcd(options)) {
    EtcdConfig config = EtcdConfig::from(options);
    config.read_only = user == StoreUser::kReadingTool;
    config.monitors = user == StoreUser::kTabletServer || user == StoreUser::kCoordinator;
    config.caches_versions = config.monitors;
    config.caches_only_written = user == StoreUser::kTabletServer;
    if (user == StoreUser::kCoordinator) config.history = options.get(option::kEtcdHistory);
    return
        [config, memory = std::make_shared<EtcdMemory>()](async::Runtime& runtime, async::EventLoop& loop) {
          return open_etcd(runtime, loop, config, memory);
        };
  }
  ZooKeeperConfig config = ZooKeeperConfig::from(options);
  config.create_root = user != StoreUser::kReadingTool;
  return [config](async::Runtime& runtime, async::EventLoop& loop) mutable {
    auto opening = open_zookeeper(runtime, loop, config);
    config.create_root = false;  // A later session that finds no root has reached the wrong store.
    return opening;
  };
}

}  // namespace strom::metastore
