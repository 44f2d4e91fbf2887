// Shard: all that belongs to one event loop of a server. Made and destroyed on the home shard's thread, while
// its own loop runs nothing of it; in between touched by its own loop only.
#pragma once

#include <memory>

#include "rpc/connection_host.h"
#include "server/cluster/isr_requests.h"
#include "server/cluster/peers.h"
#include "server/core/context.h"
#include "server/core/id_ranges.h"
#include "server/core/scanners.h"
#include "server/lake/stored_lake.h"
#include "server/metadata/table_source.h"
#include "server/storage/stored_logs.h"
#include "server/storage/stored_snapshots.h"
#include "server/wal/shard_port.h"

namespace strom::server {

struct Shard;

// What a tablet server has on each shard: replicas, and what they and the requests for them need.
struct TabletParts {
  struct Storage {
    log::DataDirectories& directories;
    kv::Stores& stores;
    size_t write_buffer_bytes;  // for puts that wait for the watermark or for the store
    std::shared_ptr<kv::RowCachePool> row_caches;
  };
  // `home` is the shard that gets them.
  TabletParts(async::Runtime& runtime, size_t index, Shard& home, Storage storage,
              const replica::ReplicaSet::Config& config);

  StoredTables tables;
  ColumnIds ids;
  StoredSnapshots snapshots;
  StoredLogs remote_logs;
  StoredLake lake;
  ShardWalPort wal;
  kv::BufferBudget buffers;
  kv::RowCache rows;
  kv::TabletSurroundings states;
  IsrRequests isr;
  replica::ReplicaSet replicas;
  replica::FetchWaits waits;
  Scanners scanners;
  TabletShard shared;  // as handlers see it
};

struct Shard {
  // `type`: nothing for a server that plays both roles.
  Shard(async::Runtime& runtime, size_t index, const std::string& internal_listener,
        std::optional<rpc::ServerType> type, Peers::Config peer_config);

  async::EventLoop& loop;
  async::TaskScope scope;  // calls from other shards
  MetadataCache metadata;
  Peers peers;
  std::unique_ptr<TabletParts> tablet;  // null on a pure coordinator
  rpc::Dispatcher dispatcher;
  std::unique_ptr<Services> services;              // set by the server, which knows the other shards
  std::shared_ptr<GroupShard> groups;              // null on a pure coordinator
  std::shared_ptr<TransactionShard> transactions;  // likewise
  std::shared_ptr<KafkaShard> kafka;               // null without a Kafka listener
  std::unique_ptr<rpc::ConnectionHost> host;       // set by the server
};

}  // namespace strom::server
