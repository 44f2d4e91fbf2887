// DescribeCluster, which tells what Metadata tells every client, and DescribeLogDirs.
#include "kafka/messages/describe_cluster.h"

#include <set>

#include "kafka/messages/describe_log_dirs.h"
#include "log/log_directory.h"
#include "server/cluster/identity.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/requests.h"
#include "server/kafka/topic_admin.h"

namespace strom::server {

using async::Task;
using kafka::DescribeLogDirsRequest;
using kafka::DescribeLogDirsResponse;

namespace {

Task<Result<kafka::DescribeClusterResponse>> handle_describe_cluster(KafkaCall call,
                                                                     kafka::DescribeClusterRequest request) {
  STROM_CO_TRY(co_await begin_admin_request(call, 0));
  if (request.endpoint_type != kafka::DescribeClusterRequest::kBrokers) {
    const bool is_known = request.endpoint_type == kafka::DescribeClusterRequest::kControllers;
    co_return kafka::DescribeClusterResponse{
        .error = is_known ? kafka::Code::kMismatchedEndpointType : kafka::Code::kUnsupportedEndpointType,
        .message = "Strom has only broker endpoints; connect with bootstrap.servers"};
  }
  const ServerFacts& facts = call.services().facts();
  kafka::DescribeClusterResponse response{.cluster_id = facts.identity->cluster_id()};
  if (request.include_operations) {
    const auth::Resource cluster = auth::Resource::kafka_cluster();
    response.operations =
        call.allows(auth::Operation::kDescribe, cluster) ? call.authorized_operations(cluster) : 0;
  }
  for (const auto& [id, address] : call.services().metadata().servers()) {
    const model::Endpoint* endpoint = call.shard.broker(id, call.listener());
    if (endpoint == nullptr) continue;
    response.brokers.push_back({id.value, endpoint->host, endpoint->port, address.rack});
    if (response.controller < 0 || id == facts.server) response.controller = id.value;
  }
  co_return response;
}

struct TopicReplicaSize {
  std::string directory;
  std::string topic;
  DescribeLogDirsResponse::Partition partition;
};

std::vector<TopicReplicaSize> topic_replica_sizes(TabletShard& shard) {
  std::vector<TopicReplicaSize> sizes;
  for (const auto& [bucket, replica] : shard.replicas.replicas()) {
    if (!replica->table().is_topic()) continue;
    const log::Log& log = replica->log();
    sizes.push_back({log.directory().path(),
                     replica->table().options.topic.name,
                     {.index = bucket.bucket.value, .bytes = static_cast<int64_t>(log.size_bytes())}});
  }
  return sizes;
}

// As in Kafka, a directory that is offline has only its error.
Task<DescribeLogDirsResponse::Directory> describe_disk(const KafkaCall& call, std::string path) {
  DescribeLogDirsResponse::Directory described{.path = path};
  for (const auto& [directory, allowance] : call.services().tablet().disks) {
    if (directory->path() == path && directory->offline()) described.error = kafka::Code::kStorageError;
  }
  if (described.error != kafka::Code::kNone || call.header.version < 4) co_return described;
  async::Runtime& runtime = call.services().runtime();
  auto measure = [disk = &runtime.disk(), path = std::move(path)] { return disk->space(path); };
  const auto space = co_await async::run_on(runtime.pool(), call.services().loop(), std::move(measure));
  if (space.ok()) {
    described.total_bytes = static_cast<int64_t>(space->total_bytes);
    described.usable_bytes = static_cast<int64_t>(space->free_bytes);
  }
  co_return described;
}

Task<Result<DescribeLogDirsResponse>> handle_describe_log_dirs(KafkaCall call,
                                                               DescribeLogDirsRequest request) {
  if (const Status allowed = call.authorize_request(); !allowed.ok())
    co_return DescribeLogDirsResponse{.error = kafka::code_of(allowed.error())};
  std::set<std::pair<std::string_view, int32_t>> wanted;
  for (const auto& topic :
       request.topics ? std::span(*request.topics) : std::span<DescribeLogDirsRequest::Topic>()) {
    for (const int32_t index : topic.partitions) wanted.emplace(topic.name, index);
  }
  std::map<std::string, std::map<std::string, std::vector<DescribeLogDirsResponse::Partition>>> directories;
  // Clients take a response without any directory for a denial.
  for (const auto& [directory, allowance] : call.services().tablet().disks) directories[directory->path()];
  for (size_t shard = 0; shard < call.services().tablet_shards(); ++shard) {
    const std::vector<TopicReplicaSize> sizes =
        co_await call.services().tablet(shard, topic_replica_sizes, std::vector<TopicReplicaSize>());
    for (const TopicReplicaSize& size : sizes) {
      if (!request.topics || wanted.contains({size.topic, size.partition.index}))
        directories[size.directory][size.topic].push_back(size.partition);
    }
  }
  DescribeLogDirsResponse response;
  for (auto& [path, topics] : directories) {
    response.directories.push_back(co_await describe_disk(call, path));
    if (response.directories.back().error != kafka::Code::kNone) continue;
    for (auto& [name, partitions] : topics)
      response.directories.back().topics.push_back({name, std::move(partitions)});
  }
  co_return response;
}

}  // namespace

void serve_kafka_describe_cluster(KafkaShard& shard) {
  shard.dispatcher.on<kafka::DescribeClusterRequest>(handle_describe_cluster);
  shard.dispatcher.on<DescribeLogDirsRequest>(handle_describe_log_dirs);
}

}  // namespace strom::server
