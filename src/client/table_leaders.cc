#include "client/table_leaders.h"

#include <algorithm>
#include <map>
#include <span>

#include "async/join.h"
#include "client/call.h"
#include "rpc/proto/metadata.pb.h"

namespace strom::client {

using async::Deadline;
using async::Task;

namespace {

// Of the partitions of a metadata request, and the buckets of a request to a leader.
constexpr size_t kMaxEntriesPerRequest = 10'000;

struct TableLeaders {
  model::TableId table;
  std::map<std::optional<std::string>, LocatedPartition> partitions = {};  // by name
  std::map<model::ServerId, std::vector<LedBucket>> buckets = {};

  // Of a PbTableMetadata or PbPartitionMetadata. Those of a recreated table are ignored.
  template <class Message>
  void add(std::optional<std::string> name, std::optional<model::PartitionId> id, const Message& message) {
    if (model::TableId(message.table_id()) != table) return;
    const int32_t count = message.bucket_metadata_size();
    partitions[std::move(name)] = {table, id, count};
    for (const proto::PbBucketMetadata& bucket : message.bucket_metadata()) {
      if (!bucket.has_leader_id() || bucket.leader_id() < 0) continue;
      buckets[model::ServerId(bucket.leader_id())].push_back(
          {{table, id, model::BucketId(bucket.bucket_id())}, count});
    }
  }
};

proto::MetadataRequest metadata_request_of(std::span<const model::PhysicalTablePath> paths) {
  proto::MetadataRequest request;
  for (const model::PhysicalTablePath& path : paths) {
    if (!path.partition) {
      set_path(request.add_table_path(), path.path);
      continue;
    }
    auto* partition = request.add_partitions_path();
    set_path(partition, path.path);
    partition->set_partition_name(*path.partition);
  }
  return request;
}

Task<Status> ask_table_leader(Connection& connection, model::ServerId server, std::vector<LedBucket> buckets,
                              AskLeader ask, Deadline deadline) {
  const Channel channel = STROM_CO_TRY(co_await connection.metadata().server(server, deadline));
  for (std::span<const LedBucket> rest = buckets; !rest.empty();) {
    const auto part = rest.first(std::min(rest.size(), kMaxEntriesPerRequest));
    rest = rest.subspan(part.size());
    STROM_CO_TRY(co_await ask(channel, std::vector(part.begin(), part.end()), deadline));
  }
  co_return Status();
}

}  // namespace

Task<std::vector<LocatedPartition>> ask_table_leaders(Connection& connection, model::TableId table,
                                                      std::vector<model::PhysicalTablePath> paths,
                                                      AskLeader ask, Deadline deadline) {
  const async::Instant now = connection.loop().now();
  const Deadline until = deadline.earlier(now + (connection.attempt(deadline).at - now) / 2);
  TableLeaders leaders{table};
  for (std::span<const model::PhysicalTablePath> rest = paths; !rest.empty();) {
    const auto part = rest.first(std::min(rest.size(), kMaxEntriesPerRequest));
    rest = rest.subspan(part.size());
    const auto response =
        co_await ask_any<rpc::ApiKey::kGetMetadata>(connection, metadata_request_of(part), until);
    if (!response.ok()) continue;
    for (const auto& entry : response->table_metadata()) leaders.add(std::nullopt, std::nullopt, entry);
    for (const auto& entry : response->partition_metadata())
      leaders.add(entry.partition_name(), model::PartitionId(entry.partition_id()), entry);
  }
  std::vector<Task<Status>> requests;
  requests.reserve(leaders.buckets.size());
  for (auto& [server, buckets] : leaders.buckets)
    requests.push_back(ask_table_leader(connection, server, std::move(buckets), ask, until));
  (void)co_await async::when_all(connection.loop(), std::move(requests));
  std::vector<LocatedPartition> located;
  located.reserve(paths.size());
  for (const model::PhysicalTablePath& path : paths) located.push_back(leaders.partitions[path.partition]);
  co_return located;
}

}  // namespace strom::client
