#include "server/transactions/transaction_calls.h"

#include <algorithm>

#include "base/display_text.h"
#include "kafka/group/group_values.h"
#include "rpc/typed.h"
#include "server/groups/pending_release.h"
#include "server/transactions/coordinate_transaction.h"
#include "server/transactions/participant_messages.h"

namespace strom::server {

using async::Deadline;
using async::Task;
using kafka::Code;
using kafka::TransactionReply;
using kafka::TransactionRow;
using kafka::TransactionSet;
using kafka::TransactionTime;

namespace {

// This is below the request timeouts of clients, and above the time of a write.
constexpr async::Duration kJoinTimeout = std::chrono::seconds(10);

Task<Result<TransactionReply>> join_remote_transaction(TransactionShard& shard, model::ServerId server,
                                                       kafka::TransactionJoin join, Deadline deadline) {
  proto::JoinTransactionRequest request;
  request.set_transactional_id(std::move(join.transactional_id));
  request.set_producer_id(join.producer.id);
  request.set_producer_epoch(join.producer.epoch);
  write_participants(join.participants, *request.mutable_participants());
  request.set_adds(join.adds);
  const Slice body = STROM_CO_TRY(co_await shard.call_in_slot(server, rpc::ApiKey::kJoinTransaction,
                                                              rpc::encode_body(request), deadline));
  const auto response = STROM_CO_TRY(rpc::decode_body<proto::JoinTransactionResponse>(body));
  co_return TransactionReply{.code = static_cast<Code>(response.kafka_error()),
                             .number = model::TransactionNumber(response.number())};
}

Task<Result<TransactionReply>> route_join(const Services& services, kafka::TransactionJoin join,
                                          Deadline deadline) {
  TransactionShard& shard = *services.tablet().transactions;
  if (!kafka::is_valid_transactional_id(join.transactional_id))
    co_return TransactionReply{.code = Code::kInvalidRequest};
  const Result<CoordinatorLocation> location = shard.locate(join.transactional_id);
  if (!location.ok()) {
    if (STROM_CO_TRY(co_await shard.table.exists())) co_return location.error();
    co_return TransactionReply{.code = Code::kInvalidProducerIdMapping};
  }
  if (location->server != services.facts().server)
    co_return co_await join_remote_transaction(shard, location->server, std::move(join), deadline);
  co_return co_await join_own_transaction({services, location->bucket, deadline}, std::move(join));
}

Error join_refusal(Code code, std::string_view id, model::Producer producer) {
  switch (code) {
    case Code::kProducerFenced:
      return kafka::error(code,
                          "epoch {} of transactional ID '{}' is fenced: its transaction has ended or timed "
                          "out, or another producer uses the ID",
                          producer.epoch, excerpt(id));
    case Code::kInvalidProducerIdMapping:
      return kafka::error(code, "transactional ID '{}' does not have producer ID {}; initialize the producer",
                          excerpt(id), producer.id);
    case Code::kTransactionAbortable:
      return kafka::error(code, "the partition or group was not added to a transaction of '{}'; abort it",
                          excerpt(id));
    case Code::kConcurrentTransactions:
      return kafka::error(code, "the previous transaction of '{}' is still ending; retry", excerpt(id));
    case Code::kInvalidRequest:
      return kafka::error(
          code,
          "invalid transaction '{}': expected an ID of 1 to {} bytes of UTF-8, and at most {} "
          "partitions and groups",
          excerpt(id), kafka::kMaxTransactionalIdBytes, kafka::kMaxParticipants);
    default:
      return kafka::error(Code::kCoordinatorNotAvailable, "the coordinator of '{}' is not available; retry",
                          excerpt(id));
  }
}

Task<Result<proto::JoinTransactionResponse>> take_join(const Services& services,
                                                       proto::JoinTransactionRequest request,
                                                       Deadline deadline) {
  kafka::TransactionJoin join{request.transactional_id(),
                              {request.producer_id(), static_cast<int16_t>(request.producer_epoch())},
                              participants_of(request.participants()),
                              request.adds()};
  if (!kafka::is_valid_transactional_id(join.transactional_id) ||
      !std::ranges::all_of(join.participants.groups, kafka::is_valid_group_id))
    co_return make_error(ErrorCode::kInvalidConfig, "invalid transactional ID or group ID");
  const CoordinatorLocation location =
      STROM_CO_TRY(services.tablet().transactions->locate(join.transactional_id));
  const TransactionCall call{services, location.bucket,
                             deadline.earlier(services.loop().now() + kJoinTimeout)};
  const TransactionReply reply = STROM_CO_TRY(co_await join_own_transaction(call, std::move(join)));
  proto::JoinTransactionResponse response;
  response.set_kafka_error(static_cast<int32_t>(reply.code));
  response.set_number(reply.number.value);
  co_return response;
}

}  // namespace

Task<Status> coordinate_transaction(TransactionCall call, TransactionRequest request) {
  const PendingRelease pending(call.services.loop());
  request.release = pending.release();
  auto submit = [bucket = call.bucket, request = std::move(request)](TabletShard& shard) mutable {
    shard.transactions->submit(bucket, std::move(request));
    return Status();
  };
  STROM_CO_TRY(
      co_await call.services.tablet(call.services.owner(call.bucket), std::move(submit), Services::stopping));
  co_return co_await pending.wait(call.deadline, "transaction");
}

Task<Result<TransactionReply>> ask_transaction(TransactionCall call, std::string id,
                                               TransactionOperation operation) {
  const auto result = std::make_shared<TransactionReply>();
  TransactionRequest request{.id = std::move(id)};
  request.operation = [result, operation = std::move(operation)](TransactionSet& set, TransactionTime now,
                                                                 TransactionRequest::Finish finish) mutable {
    operation(set, now, [result, finish = std::move(finish)](TransactionReply reply) mutable {
      *result = reply;
      finish(reply.is_certain ? Consistency::kImmediate : Consistency::kConfirmed);
    });
  };
  STROM_CO_TRY(co_await coordinate_transaction(call, std::move(request)));
  co_return *result;
}

Task<Result<TransactionReply>> join_own_transaction(TransactionCall call, kafka::TransactionJoin join) {
  std::string id = join.transactional_id;
  auto operation = [join = std::move(join)](TransactionSet& set, TransactionTime now,
                                            TransactionSet::Reply reply) mutable {
    set.join(std::move(join), now, std::move(reply));
  };
  return ask_transaction(call, std::move(id), std::move(operation));
}

Task<Result<model::TransactionNumber>> join_transaction(const Services& services, kafka::TransactionJoin join,
                                                        Deadline deadline) {
  const std::string id = join.transactional_id;
  const model::Producer producer = join.producer;
  const Result<TransactionReply> reply =
      co_await route_join(services, std::move(join), deadline.earlier(services.loop().now() + kJoinTimeout));
  if (!reply.ok()) {
    co_return kafka::error(Code::kCoordinatorNotAvailable, "failed to reach the coordinator of '{}': {}",
                           excerpt(id), reply.error().message);
  }
  if (reply->code != Code::kNone) co_return join_refusal(reply->code, id, producer);
  co_return reply->number;
}

Task<Result<std::optional<TransactionRow>>> read_transaction(TransactionCall call, std::string id) {
  const auto result = std::make_shared<std::optional<TransactionRow>>();
  TransactionRequest request{.id = id, .expected = Consistency::kImmediate};
  request.operation = [result, id = std::move(id)](TransactionSet& set, TransactionTime,
                                                   TransactionRequest::Finish finish) {
    if (const TransactionRow* row = set.find(id)) *result = *row;
    finish(Consistency::kImmediate);
  };
  STROM_CO_TRY(co_await coordinate_transaction(call, std::move(request)));
  co_return std::move(*result);
}

Task<Result<std::vector<TransactionRow>>> select_transactions(
    TransactionCall call, Consistency consistency, std::function<bool(const TransactionRow&)> is_wanted) {
  const auto rows = std::make_shared<std::vector<TransactionRow>>();
  TransactionRequest request{.expected = consistency};
  request.operation = [rows, consistency, is_wanted = std::move(is_wanted)](
                          TransactionSet& set, TransactionTime, TransactionRequest::Finish finish) {
    set.for_each([&](const TransactionRow& row) {
      if (is_wanted(row)) rows->push_back(row);
    });
    finish(consistency);
  };
  STROM_CO_TRY(co_await coordinate_transaction(call, std::move(request)));
  co_return std::move(*rows);
}

Task<Result<std::vector<TransactionRow>>> unfinished_transactions(TransactionCall call,
                                                                  Consistency consistency) {
  return select_transactions(call, consistency,
                             [](const TransactionRow& row) { return kafka::is_unfinished(row.state); });
}

Task<Result<kafka::AbortOutcome>> abort_transaction(TransactionCall call, std::string id,
                                                    std::optional<model::Timestamp> started) {
  auto operation = [id, started](TransactionSet& set, TransactionTime now, TransactionSet::Reply reply) {
    set.abort(id, started, now, std::move(reply));
  };
  const TransactionReply reply = STROM_CO_TRY(co_await ask_transaction(call, id, std::move(operation)));
  if (reply.code == Code::kNone) co_return reply.outcome;
  co_return kafka::error(reply.code, "the transaction of '{}' is aborted, but a participant lacks its marker",
                         excerpt(id));
}

void serve_transaction_joins(rpc::Dispatcher& dispatcher, const Services& services) {
  rpc::serve<rpc::ApiKey::kJoinTransaction>(
      dispatcher, [&services](const rpc::RequestContext& context, proto::JoinTransactionRequest request) {
        return take_join(services, std::move(request), context.deadline);
      });
}

}  // namespace strom::server
