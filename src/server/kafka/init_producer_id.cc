// InitProducerId. An idempotent producer gets a new ID each time, as from Kafka. A transactional one gets the
// next epoch of its transactional ID, once the open transaction of that ID is aborted.
#include "kafka/messages/init_producer_id.h"

#include "kafka/produced_batch.h"
#include "server/kafka/requests.h"
#include "server/kafka/transaction_requests.h"

namespace strom::server {

using async::Task;
using kafka::Code;
using kafka::InitProducerIdRequest;
using kafka::InitProducerIdResponse;

namespace {

Task<Result<InitProducerIdResponse>> init_idempotent_producer(WriterIds& ids, KafkaCall call) {
  if (const Status allowed = call.authorize_request(); !allowed.ok())
    co_return InitProducerIdResponse{.error = kafka::code_of(allowed.error())};
  const std::optional<int64_t> id = STROM_CO_TRY(co_await next_producer_id(ids, call.context.deadline));
  if (!id) co_return InitProducerIdResponse{.error = Code::kCoordinatorLoadInProgress};
  co_return InitProducerIdResponse{.producer_id = *id, .producer_epoch = 0};
}

Code check_producer_init(const KafkaCall& call, const InitProducerIdRequest& request) {
  const bool is_new = request.producer_id == -1 && request.producer_epoch == -1;
  if (!is_new && kafka::writer_of({.producer_id = request.producer_id,
                                   .producer_epoch = request.producer_epoch}) == model::kNoWriter)
    return Code::kInvalidRequest;
  const Millis timeout(request.transaction_timeout_ms);
  const bool is_allowed =
      timeout > Millis(0) && timeout <= call.services().tablet().transactions->max_timeout;
  return is_allowed ? Code::kNone : Code::kInvalidTransactionTimeout;
}

Task<Result<InitProducerIdResponse>> init_transactional_producer(WriterIds& ids, KafkaCall call,
                                                                 InitProducerIdRequest request) {
  const std::string id = request.transactional_id.value_or("");
  const Result<TransactionCall> target = transaction_call(call, id, auth::Operation::kWrite);
  const Code refusal = target.ok() ? check_producer_init(call, request) : kafka::code_of(target.error());
  if (refusal != Code::kNone) co_return InitProducerIdResponse{.error = refusal};
  kafka::ProducerInit init{id, Millis(request.transaction_timeout_ms)};
  if (request.producer_id >= 0) init.current = model::Producer{request.producer_id, request.producer_epoch};
  // Most transactional IDs need no new producer ID, and should not wait for the metadata store.
  constexpr async::Duration kIdPatience = std::chrono::seconds(2);
  init.unused_id = STROM_CO_TRY(
      co_await next_producer_id(ids, target->deadline.earlier(call.services().loop().now() + kIdPatience)));
  auto operation = [init = std::move(init)](kafka::TransactionSet& set, kafka::TransactionTime now,
                                            kafka::TransactionSet::Reply reply) mutable {
    set.init(std::move(init), now, std::move(reply));
  };
  const auto reply = co_await ask_transaction(*target, id, std::move(operation));
  if (const Code code = transaction_code(call, reply, 4); code != Code::kNone)
    co_return InitProducerIdResponse{.error = code};
  co_return InitProducerIdResponse{.producer_id = reply->producer.id,
                                   .producer_epoch = reply->producer.epoch};
}

}  // namespace

void serve_kafka_init_producer_id(KafkaShard& shard) {
  shard.dispatcher.on<InitProducerIdRequest>(
      [ids = make_producer_ids(shard)](KafkaCall call, InitProducerIdRequest request) {
        // Some clients send an empty ID for none.
        if (request.transactional_id.value_or("").empty())
          return init_idempotent_producer(*ids, std::move(call));
        return init_transactional_producer(*ids, std::move(call), std::move(request));
      });
}

}  // namespace strom::server
