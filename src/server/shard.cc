#include "server/shard.h"

#include "server/transactions/hanging_transactions.h"

namespace strom::server {

namespace {

// Where the coordinator said that servers are.
Peers::Directory directory_of(const MetadataCache& metadata) {
  return {.tablet_server =
              [&metadata](model::ServerId server) {
                const auto found = metadata.servers().find(server);
                return found == metadata.servers().end() ? std::vector<model::Endpoint>()
                                                         : found->second.endpoints;
              },
          .coordinator =
              [&metadata] {
                return metadata.coordinator() ? metadata.coordinator()->endpoints
                                              : std::vector<model::Endpoint>();
              }};
}

// The shard gets its coordinators before its first replica.
replica::ReplicaSet::Config with_transaction_coordinators(replica::ReplicaSet::Config config, Shard& shard) {
  config.settle_transactions = [&shard](model::TableBucket bucket, std::vector<model::Producer> producers) {
    return settle_cut_off(*shard.transactions, bucket, std::move(producers));
  };
  return config;
}

}  // namespace

TabletParts::TabletParts(async::Runtime& runtime, size_t index, Shard& home, Storage storage,
                         const replica::ReplicaSet::Config& config)
    : tables(home.metadata),
      buffers{.max_bytes = storage.write_buffer_bytes},
      rows(storage.row_caches),
      states{runtime, home.loop, storage.stores, ids, snapshots, buffers, rows},
      isr(home.loop, home.peers.coordinator(), config.fetch.server),
      replicas(
          home.loop,
          {storage.directories, tables, states, home.peers, isr,
           [&metadata = home.metadata](const model::TableBucket& bucket) { return metadata.knows(bucket); },
           &remote_logs, &lake, &wal},
          with_transaction_coordinators(config, home)),
      waits(home.loop),
      scanners(runtime, index),
      shared{home.metadata, replicas, waits, scanners, model::CoordinatorEpoch()} {}

Shard::Shard(async::Runtime& runtime, size_t index, const std::string& internal_listener,
             std::optional<rpc::ServerType> type, Peers::Config peer_config)
    : loop(runtime.loop(index)),
      scope(loop),
      peers(runtime.network(), loop, internal_listener, directory_of(metadata), std::move(peer_config)),
      dispatcher(type) {}

}  // namespace strom::server
