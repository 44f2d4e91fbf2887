// EndTxn: commits or aborts, and responds when every participant has the marker (TXN-2).
#include "coordinator/registrations.h"
#include "kafka/transaction/producer_messages.h"
#include "model/mirror.h"
#include "server/kafka/requests.h"
#include "server/kafka/transaction_requests.h"

namespace strom::server {

namespace {

async::Task<Result<bool>> has_had_mirrors(Home& home) {
  const model::Features used = STROM_CO_TRY(co_await coordinator::read_used_features(home.metastore));
  co_return used.contains(model::feature::kMirrors);
}

// A Flink job that has moved here repeats the last commit of its savepoint, which the mirror's source
// decided. Flink passes over a fenced producer, but fails at every start if the producer is unknown.
async::Task<Result<kafka::TransactionReply>> refuse_unknown_commit(const Services& services) {
  const bool may_have_moved =
      STROM_CO_TRY(co_await services.home([](Home& home) { return has_had_mirrors(home); }));
  co_return kafka::TransactionReply{.code = may_have_moved ? kafka::Code::kProducerFenced
                                                           : kafka::Code::kInvalidProducerIdMapping};
}

async::Task<Result<kafka::EndTxnResponse>> end_txn(WriterIds& ids, KafkaCall call,
                                                   kafka::EndTxnRequest request) {
  using Response = kafka::EndTxnResponse;
  const auto target = transaction_call(call, request.transactional_id, auth::Operation::kWrite);
  if (!target.ok()) co_return Response{.error = kafka::code_of(target.error())};
  kafka::TransactionEnd end{.transactional_id = request.transactional_id,
                            .producer = {request.producer_id, request.producer_epoch},
                            .commits = request.commits,
                            .raises_epoch = call.header.version >= 5};
  if (end.raises_epoch && request.producer_epoch == kafka::kLastProducerEpoch)
    end.unused_id = STROM_CO_TRY(co_await next_producer_id(ids, target->deadline));
  auto operation = [end = std::move(end)](kafka::TransactionSet& set, kafka::TransactionTime now,
                                          kafka::TransactionSet::Reply reply) mutable {
    set.end(std::move(end), now, std::move(reply));
  };
  auto reply = co_await ask_transaction(*target, std::move(request.transactional_id), std::move(operation));
  if (request.commits && reply.ok() && reply->code == kafka::Code::kInvalidProducerIdMapping)
    reply = co_await refuse_unknown_commit(target->services);
  if (const kafka::Code code = transaction_code(call, reply, 2); code != kafka::Code::kNone)
    co_return Response{.error = code};
  co_return Response{.producer_id = reply->producer.id, .producer_epoch = reply->producer.epoch};
}

}  // namespace

void serve_kafka_end_txn(KafkaShard& shard) {
  shard.dispatcher.on<kafka::EndTxnRequest>(
      [ids = make_producer_ids(shard)](KafkaCall call, kafka::EndTxnRequest request) {
        return end_txn(*ids, std::move(call), std::move(request));
      });
}

}  // namespace strom::server
