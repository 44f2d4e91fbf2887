// GET_METADATA: the live servers, always; the tables and partitions that the request names, with the places
// of their buckets. From this shard's cache, and from the metadata store what the cache doesn't have.
#include <set>

#include "async/wait_list.h"
#include "model/historical.h"
#include "rpc/proto/metadata.pb.h"
#include "rpc/typed.h"
#include "server/admin/locations.h"
#include "server/convert/metadata.h"
#include "server/convert/names.h"
#include "server/convert/servers.h"
#include "server/core/client_errors.h"
#include "server/core/client_faults.h"
#include "server/core/handlers.h"
#include "server/metadata/metadata_reader.h"
#include "server/metadata/server_list.h"

namespace strom::server {

using async::Task;
using model::PhysicalTablePath;
using model::TablePath;

namespace {

constexpr async::Duration kStartupHold = std::chrono::seconds(10);
constexpr async::Duration kStartupPollInterval = std::chrono::milliseconds(50);
constexpr async::Duration kMissingPartitionDelay = std::chrono::milliseconds(100);
// Each lookup in a missing partition sends the same request as a waiting writer.
constexpr async::Duration kMissingKeyedPartitionDelay = std::chrono::milliseconds(20);

Task<Result<RegisteredServers>> servers_at_home(Home& home) {
  return home.servers != nullptr ? home.servers->read() : read_servers(home.metastore);
}

// Java clients fail on metadata without a coordinator or a tablet server, and do not ask again. While the
// cluster starts, the request waits until there is a coordinator and this tablet server has registered.
Task<void> wait_for_cluster(Services& services, async::Deadline deadline) {
  while (!deadline.passed(services.loop()) && !deadline.stopped()) {
    if (services.metadata().coordinator() && !services.metadata().servers().empty()) co_return;
    const auto registered = co_await services.home([](Home& home) { return servers_at_home(home); });
    if (!registered.ok()) co_return;
    if (registered->coordinator && (services.tablet_shards() == 0 || !registered->tablet_servers.empty()))
      co_return;
    co_await async::sleep_for(services.loop(), kStartupPollInterval, deadline.stop);
  }
}

// Until the coordinator has told of the cluster, and on a coordinator itself, the metadata store knows who is
// there.
Task<Status> write_servers(Services& services, std::string listener, proto::MetadataResponse& response) {
  std::optional<ServerAddress> coordinator = services.metadata().coordinator();
  std::map<model::ServerId, ServerAddress> servers = services.metadata().servers();
  if (servers.empty()) {
    const auto registered =
        STROM_CO_TRY(co_await services.home([](Home& home) { return servers_at_home(home); }));
    if (registered.coordinator) coordinator = ServerAddress{registered.coordinator->endpoints, std::nullopt};
    for (const auto& [id, server] : registered.tablet_servers) servers[id] = {server.endpoints, server.rack};
  }
  proto::PbServerNode node;
  if (coordinator && write_for_client(kCoordinatorNode, *coordinator, listener, node)) {
    *response.mutable_coordinator_server() = node;
  }
  for (const auto& [id, address] : servers) {
    proto::PbServerNode tablet;
    if (write_for_client(id, address, listener, tablet)) *response.add_tablet_servers() = std::move(tablet);
  }
  co_return Status();
}

void write_table(const model::TableInfo& info, const MetadataCache::Buckets& buckets,
                 proto::MetadataResponse& response) {
  proto::PbTableMetadata& message = *response.add_table_metadata();
  write(info, message);
  if (info.is_partitioned()) return;
  for (const auto& [id, bucket] : buckets) write(bucket, *message.add_bucket_metadata());
}

void write_partition(const model::TableInfo& table, const std::string& name, model::PartitionId id,
                     const MetadataCache::Buckets& buckets, proto::MetadataResponse& response) {
  proto::PbPartitionMetadata& message = *response.add_partition_metadata();
  write(table.table_id, name, id, message);
  message.set_bucket_count(static_cast<int32_t>(buckets.size()));
  for (const auto& [bucket_id, bucket] : buckets) write(bucket, *message.add_bucket_metadata());
}

bool is_complete(const MetadataCache::Buckets& buckets, const model::TableInfo& table) {
  return buckets.size() == static_cast<size_t>(table.bucket_count);
}

bool is_complete(const MetadataCache::Partition& partition, const model::TableInfo& table) {
  if (partition.bucket_count == 0) return !table.is_rescaled() && is_complete(partition.buckets, table);
  return partition.buckets.size() == static_cast<size_t>(partition.bucket_count);
}

Task<Status> add_table(Services& services, TablePath path, proto::MetadataResponse& response) {
  const MetadataCache::Table* cached = services.metadata().find(path);
  if (cached != nullptr && (cached->info->is_partitioned() || is_complete(cached->buckets, *cached->info))) {
    write_table(*cached->info, cached->buckets, response);
    co_return Status();
  }
  auto located = STROM_CO_TRY(
      co_await services.home([path](Home& home) { return locate_table(home.metastore, home.loop, path); }));
  write_table(*located.info, located.buckets, response);
  co_return Status();
}

Task<Status> add_partition(Services& services, PhysicalTablePath path, proto::MetadataResponse& response) {
  const MetadataCache::Table* cached = services.metadata().find(path.path);
  if (cached != nullptr) {
    auto partition = cached->partitions.find(path.partition.value_or(""));
    if (partition != cached->partitions.end() && is_complete(partition->second, *cached->info)) {
      write_partition(*cached->info, partition->first, partition->second.id, partition->second.buckets,
                      response);
      co_return Status();
    }
    if (partition == cached->partitions.end() && cached->info->is_partitioned() && path.partition) {
      // If the cache is wrong about a historical partition, the leader rejects the requests for it.
      if (cached->info->options.lake_historical_partition &&
          model::is_expired_partition(*cached->info, *path.partition, services.now())) {
        co_return make_error(ErrorCode::kPartitionNotExists, "partition {:.200} of table {} does not exist",
                             *path.partition, path.path);
      }
    }
  }
  auto located = STROM_CO_TRY(co_await services.home(
      [path](Home& home) { return locate_partition(home.metastore, home.loop, path); }));
  write_partition(*located.table, path.partition.value_or(""), located.id, located.buckets, response);
  co_return Status();
}

Task<Result<PhysicalTablePath>> resolve(Services& services, std::vector<TablePath> tables,
                                        model::PartitionId id) {
  const MetadataCache& cache = services.metadata();
  if (auto known = cache.find_partition(id)) {
    const MetadataCache::Table* table = cache.find(known->first);
    if (table != nullptr) co_return PhysicalTablePath{table->info->path, known->second};
  }
  co_return co_await services.home([tables = std::move(tables), id](Home& home) {
    return find_partition(home.metastore, home.loop, tables, id);
  });
}

// The Python and Rust clients ask again without a pause until a partition that they write to exists.
Task<void> slow_waiting_client(const Services& services, const rpc::RequestContext& context,
                               PhysicalTablePath path) {
  const MetadataCache::Table* table = services.metadata().find(path.path);
  if (routes_like_java(*context.connection) || table == nullptr || !table->info->is_partitioned() ||
      !path.partition)
    co_return;
  ClientFaults& faults = *services.facts().client_faults;
  if (!faults.missed_partition(*context.connection, *table->info, *path.partition, services.loop().now()))
    co_return;
  const async::Duration delay =
      table->info->has_primary_key() ? kMissingKeyedPartitionDelay : kMissingPartitionDelay;
  co_await async::sleep_for(services.loop(), delay, context.deadline.stop);
}

Task<Result<proto::MetadataResponse>> get_metadata(Services& services, rpc::RequestContext context,
                                                   proto::MetadataRequest request,
                                                   async::Instant hold_until) {
  co_await wait_for_cluster(services, context.deadline.earlier(hold_until));
  proto::MetadataResponse response;
  const bool is_stale = services.tablet_shards() > 0 && services.tablet().has_stale_metadata;
  if (request.for_readiness()) {
    const bool connected = STROM_CO_TRY(
        co_await services.home([](Home& home) { return Result<bool>(home.metastore.connected()); }));
    response.set_has_session(connected);
  } else if (is_stale) {
    co_return stale_metadata();
  }
  std::vector<TablePath> tables;
  for (const auto& message : request.table_path()) tables.push_back(table_path(message));
  for (const TablePath& path : tables) STROM_CO_TRY(co_await add_table(services, path, response));

  std::set<PhysicalTablePath> partitions;
  for (const auto& message : request.partitions_path()) partitions.insert(physical_path(message));
  for (int64_t id : request.partitions_id()) {
    partitions.insert(STROM_CO_TRY(co_await resolve(services, tables, model::PartitionId(id))));
  }
  for (const PhysicalTablePath& path : partitions) {
    const Status added = co_await add_partition(services, path, response);
    if (added.code() == ErrorCode::kPartitionNotExists) co_await slow_waiting_client(services, context, path);
    if (!added.ok()) co_return added.error();
  }
  STROM_CO_TRY(co_await write_servers(services, context.connection->listener, response));
  co_return response;
}

}  // namespace

void serve_get_metadata(rpc::Dispatcher& dispatcher, Services& services) {
  const async::Instant hold_until = services.runtime().loop(0).now() + kStartupHold;
  rpc::serve<rpc::ApiKey::kGetMetadata>(
      dispatcher, [&services, hold_until](rpc::RequestContext context, proto::MetadataRequest request) {
        return get_metadata(services, std::move(context), std::move(request), hold_until);
      });
}

}  // namespace strom::server
