// EndTxn: commits or aborts, and responds when every participant has the marker (TXN-2).
#include "base/display_text.h"
#include "base/logging.h"
#include "kafka/transaction/producer_messages.h"
#include "model/features.h"
#include "model/mirror.h"
#include "server/kafka/requests.h"
#include "server/kafka/transaction_requests.h"
#include "server/transactions/markers.h"

namespace strom::server {

namespace {

// This covers a vote, and the pause before a client repeats its commit.
constexpr Millis kCommitVoteGrace = std::chrono::seconds(15);

async::Task<Result<bool>> may_have_mirrored_topics(Home& home) {
  const auto node = STROM_CO_TRY(
      co_await home.metastore.get(fmt::format("{}/{}", model::kFeaturesNode, model::feature::kMirrors)));
  co_return node.has_value() && as_text(node->data) != model::kOnlyTableMirrors;
}

// A Flink job that has moved here repeats the last commit of its savepoint, which the mirror's source
// decided. Flink passes over a fenced producer, but fails at every start if the producer is unknown.
async::Task<Result<kafka::TransactionReply>> refuse_unknown_commit(const Services& services) {
  const bool may_have_moved =
      STROM_CO_TRY(co_await services.home([](Home& home) { return may_have_mirrored_topics(home); }));
  co_return kafka::TransactionReply{.code = may_have_moved ? kafka::Code::kProducerFenced
                                                           : kafka::Code::kInvalidProducerIdMapping};
}

bool would_commit(const kafka::TransactionRow& row, const kafka::TransactionEnd& end) {
  return end.commits && row.state == kafka::TransactionState::kOngoing && row.producer == end.producer;
}

// Returns the transaction if the request would commit it. A participant's failover must not make it time out.
async::Task<Result<std::optional<kafka::TransactionRow>>> begin_commit_vote(TransactionCall call,
                                                                            kafka::TransactionEnd end) {
  const auto seen = std::make_shared<std::optional<kafka::TransactionRow>>();
  TransactionRequest request{.id = end.transactional_id, .expected = Consistency::kImmediate};
  request.operation = [seen, end = std::move(end)](kafka::TransactionSet& set, kafka::TransactionTime now,
                                                   TransactionRequest::Finish finish) {
    if (const auto* row = set.find(end.transactional_id); row != nullptr && would_commit(*row, end)) {
      *seen = *row;
      set.postpone_timeout(row->id, kCommitVoteGrace, now);
    }
    finish(Consistency::kImmediate);
  };
  STROM_CO_TRY(co_await coordinate_transaction(call, std::move(request)));
  co_return std::move(*seen);
}

// TXN-6. A veto fences the producer, so that its commit fails however often it is repeated.
async::Task<Result<kafka::TransactionReply>> decide_transaction(TransactionCall call,
                                                                kafka::TransactionEnd end) {
  std::string id = end.transactional_id;
  std::optional<kafka::TransactionRow> seen;
  if (end.commits) seen = STROM_CO_TRY(co_await begin_commit_vote(call, end));
  CommitVote vote = CommitVote::kUnknown;
  if (seen) vote = co_await vote_on_commit(*call.services.tablet().transactions, *seen, call.deadline);
  auto operation = [end = std::move(end), seen = std::move(seen), vote](
                       kafka::TransactionSet& set, kafka::TransactionTime now,
                       kafka::TransactionSet::Reply reply) mutable {
    const kafka::TransactionRow* row = set.find(end.transactional_id);
    if (row != nullptr && would_commit(*row, end)) {
      if (vote == CommitVote::kUnknown || seen != *row)
        return reply({.code = kafka::Code::kConcurrentTransactions, .is_certain = true});
      if (vote == CommitVote::kAbort) {
        log_warn("transactions", "refusing a commit, a participant was dropped or has lost data id={}",
                 printable(row->id));
        set.abort(end.transactional_id, std::nullopt, now, [](kafka::TransactionReply) {});
      }
    }
    set.end(std::move(end), now, std::move(reply));
  };
  co_return co_await ask_transaction(call, std::move(id), std::move(operation));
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
  auto reply = co_await decide_transaction(*target, std::move(end));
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
