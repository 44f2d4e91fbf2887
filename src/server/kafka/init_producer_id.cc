// InitProducerId: an ID for an idempotent producer, unique in the cluster and never given twice. A producer
// that asks again gets a new one, as from Kafka.
#include "kafka/messages/init_producer_id.h"

#include "model/node_paths.h"
#include "model/topic.h"
#include "server/core/id_ranges.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/requests.h"

namespace strom::server {

namespace {

async::Task<Result<kafka::InitProducerIdResponse>> init_producer_id(WriterIds& ids, KafkaCall call,
                                                                    bool is_transactional) {
  using Response = kafka::InitProducerIdResponse;
  const Status allowed = is_transactional ? call.refuse_transactions() : call.authorize_request();
  if (!allowed.ok()) co_return Response{.error = kafka::code_of(allowed.error())};
  const Result<int64_t> id = co_await ids.next(call.context.deadline);
  if (!id.ok()) co_return Response{.error = kafka::Code::kCoordinatorLoadInProgress};
  if (*id > model::Producer::kMaxId) {
    co_return make_error(ErrorCode::kUnknownServerError,
                         "the counter {} has reached {}, the limit is {}; check the servers' clocks",
                         model::node_paths::kProducerIdCounter, *id, model::Producer::kMaxId);
  }
  co_return Response{.producer_id = *id, .producer_epoch = 0};
}

}  // namespace

void serve_kafka_init_producer_id(KafkaShard& shard) {
  // Earlier releases judge from an ID's age whether its producer has expired, so new IDs must look new.
  const WriterIds::Counter counter{.node = model::node_paths::kProducerIdCounter,
                                   .ids_per_ms = model::Producer::kIdsPerMillisecond,
                                   .max_age = shard.options.get(option::kWriterIdExpirationTime) / 8};
  shard.dispatcher.on<kafka::InitProducerIdRequest>(
      [ids = std::make_shared<WriterIds>(shard.services, counter)](
          KafkaCall call, const kafka::InitProducerIdRequest& request) {
        // Some clients send an empty ID for none.
        return init_producer_id(*ids, std::move(call), !request.transactional_id.value_or("").empty());
      });
}

}  // namespace strom::server
