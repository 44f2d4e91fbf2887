// DescribeProducers: the idempotent and transactional producers that a partition's leader remembers.
#include <set>

#include "kafka/transaction/operator_messages.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/requests.h"
#include "server/tablet/buckets.h"

namespace strom::server {

using async::Task;
using kafka::DescribeProducersResponse;

namespace {

using ProducerStates = std::vector<DescribeProducersResponse::Producer>;

struct ProducersQuery {
  model::TableBucket bucket;
};

Task<Result<ProducerStates>> read_producer_states(TabletShard& shard, ProducersQuery query) {
  const std::shared_ptr<replica::Replica> replica = STROM_CO_TRY(shard.replicas.find(query.bucket));
  STROM_CO_TRY(co_await replica->catch_up());
  if (!replica->is_leader())
    co_return make_error(ErrorCode::kNotLeaderOrFollower, "this server does not lead the partition");
  ProducerStates states;
  for (const model::ActiveProducer& active : replica->log().writers().producers()) {
    // The transaction number, not the coordinator's epoch, fences markers, so that epoch is not remembered.
    states.push_back({.id = active.producer.id,
                      .epoch = active.producer.epoch,
                      .last_sequence = active.last_sequence.value,
                      .last_timestamp = active.last_timestamp.value,
                      .coordinator_epoch = active.has_marker ? 0 : -1,
                      .open_from = active.open_from ? active.open_from->value : -1});
  }
  co_return states;
}

void fail_producers(DescribeProducersResponse::Partition& partition, const Error& error) {
  partition.error = kafka::code_of(error);
  partition.message = error.message;
}

Task<Result<DescribeProducersResponse>> describe_producers(KafkaCall call,
                                                           kafka::DescribeProducersRequest request) {
  DescribeProducersResponse response;
  std::vector<ProducersQuery> queries;
  std::vector<std::pair<size_t, size_t>> places;
  std::set<model::TableBucket> seen;  // Repetitions would multiply the size of the response.
  for (const kafka::NamedPartitions& named : request.topics) {
    const Result<Topic> topic = call.topic(named.name);
    auto& partitions = response.topics.emplace_back(DescribeProducersResponse::Topic{named.name}).partitions;
    for (const int32_t index : named.partitions) {
      const Result<model::TableBucket> bucket = topic.ok() ? topic->partition(index) : topic.error();
      if (bucket.ok() && !seen.insert(*bucket).second) continue;
      partitions.push_back({index});
      if (!bucket.ok()) {
        fail_producers(partitions.back(), bucket.error());
        continue;
      }
      queries.push_back({*bucket});
      places.emplace_back(response.topics.size() - 1, partitions.size() - 1);
    }
  }
  auto states = co_await on_owners(call.services(), call.context, std::move(queries), read_producer_states);
  for (size_t i = 0; i < states.size(); ++i) {
    auto& partition = response.topics[places[i].first].partitions[places[i].second];
    if (states[i].ok()) {
      partition.producers = *std::move(states[i]);
    } else {
      fail_producers(partition, states[i].error());
    }
  }
  co_return response;
}

}  // namespace

void serve_kafka_describe_producers(KafkaShard& shard) {
  shard.dispatcher.on<kafka::DescribeProducersRequest>(describe_producers);
}

}  // namespace strom::server
