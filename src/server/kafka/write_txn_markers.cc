// WriteTxnMarkers, as `kafka-transactions.sh abort` sends it. Strom's coordinators use a request of their
// own.
#include "kafka/transaction/operator_messages.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/requests.h"
#include "server/transactions/hanging_transactions.h"

namespace strom::server {

using async::Task;
using kafka::WriteTxnMarkersRequest;

namespace {

Task<Status> abort_in_partition(const KafkaCall& call, const std::string& name, int32_t partition,
                                model::Producer producer) {
  // The permission on the cluster covers every topic.
  const Topic topic = STROM_CO_TRY(call.shard.topics.resolve(name));
  if (topic.is_table()) co_return kafka::error(kafka::Code::kUnknownTopicOrPartition, "{} is a table", name);
  const model::TableBucket bucket = STROM_CO_TRY(topic.partition(partition));
  const auto end = [bucket, producer](TabletShard& shard) {
    return abort_in_bucket(*shard.transactions, bucket, producer);
  };
  const Status aborted =
      co_await call.services().tablet(call.services().owner(bucket), end, Services::stopping);
  call.audit(
      {{"topic", name}, {"partition", fmt::to_string(partition)}, {"producer", fmt::to_string(producer.id)}},
      aborted);
  co_return aborted;
}

Task<Result<kafka::WriteTxnMarkersResponse>> write_txn_markers(KafkaCall call,
                                                               WriteTxnMarkersRequest request) {
  const bool may_alter = call.allows(auth::Operation::kAlter, auth::Resource::kafka_cluster());
  const Status allowed = may_alter ? Status() : call.authorize_cluster(auth::Operation::kClusterAction);
  kafka::WriteTxnMarkersResponse response;
  for (const WriteTxnMarkersRequest::Marker& marker : request.markers) {
    const model::Producer producer{marker.producer_id, marker.producer_epoch};
    kafka::Code refusal = kafka::code_of(allowed.code());
    // A commit of one partition would tear its transaction.
    if (allowed.ok() && (marker.commits || producer.id < 0 || producer.id > model::Producer::kMaxId))
      refusal = kafka::Code::kInvalidRequest;
    response.markers.push_back({marker.producer_id});
    for (const kafka::NamedPartitions& named : marker.topics) {
      kafka::NamedPartitionErrors errors{named.name};
      for (const int32_t index : named.partitions) {
        errors.partitions.push_back({index, refusal});
        if (refusal != kafka::Code::kNone) continue;
        const Status aborted = co_await abort_in_partition(call, named.name, index, producer);
        errors.partitions.back().error = kafka::code_of(aborted.code());
      }
      response.markers.back().topics.push_back(std::move(errors));
    }
  }
  co_return response;
}

}  // namespace

void serve_kafka_write_txn_markers(KafkaShard& shard) {
  shard.dispatcher.on<WriteTxnMarkersRequest>(write_txn_markers);
}

}  // namespace strom::server
