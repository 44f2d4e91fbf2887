#include "server/kafka/transaction_requests.h"

#include "model/node_paths.h"
#include "server/kafka/group_calls.h"
#include "server/kafka/requests.h"

namespace strom::server {

using kafka::Code;

Result<TransactionCall> transaction_call(const KafkaCall& call, const std::string& id,
                                         auth::Operation operation) {
  STROM_TRY(call.authorize_transactional_id(id, operation));
  if (!kafka::is_valid_transactional_id(id))
    return kafka::error(Code::kInvalidRequest, "invalid transactional ID");
  const Services& services = call.services();
  if (!services.tablet().has_roles) return kafka::error(Code::kCoordinatorLoadInProgress, "no metadata yet");
  const auto location = services.tablet().transactions->locate(id);
  if (!location.ok() || location->server != services.facts().server)
    return kafka::error(Code::kNotCoordinator, "this server does not coordinate the transactional ID");
  call.context.goes_to(services.owner(location->bucket));
  return TransactionCall{services, location->bucket,
                         call.context.deadline.earlier(services.loop().now() + kTransactionRequestTimeout)};
}

Code transaction_code(const KafkaCall& call, const Result<kafka::TransactionReply>& reply,
                      int16_t knows_fenced) {
  if (!reply.ok()) return group_code(reply.error());
  const bool is_unknown = reply->code == Code::kProducerFenced && call.header.version < knows_fenced;
  return is_unknown ? Code::kInvalidProducerEpoch : reply->code;
}

std::shared_ptr<WriterIds> make_producer_ids(KafkaShard& shard) {
  // Earlier releases judge from an ID's age whether its producer has expired, so new IDs must look new.
  const WriterIds::Counter counter{.node = model::node_paths::kProducerIdCounter,
                                   .ids_per_ms = model::Producer::kIdsPerMillisecond,
                                   .max_age = shard.options.get(option::kWriterIdExpirationTime) / 8};
  return std::make_shared<WriterIds>(shard.services, counter);
}

async::Task<Result<std::optional<int64_t>>> next_producer_id(WriterIds& ids, async::Deadline deadline) {
  const Result<int64_t> id = co_await ids.next(deadline);
  if (!id.ok()) co_return std::optional<int64_t>();
  if (*id <= model::Producer::kMaxId) co_return std::optional(*id);
  co_return make_error(ErrorCode::kUnknownServerError,
                       "the counter {} has reached {}, the limit is {}; check the servers' clocks",
                       model::node_paths::kProducerIdCounter, *id, model::Producer::kMaxId);
}

void serve_kafka_transactions(KafkaShard& shard) {
  serve_kafka_add_to_txn(shard);
  serve_kafka_end_txn(shard);
  serve_kafka_describe_transactions(shard);
  serve_kafka_describe_producers(shard);
  serve_kafka_write_txn_markers(shard);
}

}  // namespace strom::server
