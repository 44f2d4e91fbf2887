#include "server/kafka/topic_append.h"

#include "server/kafka/mirrored_topics.h"
#include "server/tablet/buckets.h"
#include "server/transactions/transaction_calls.h"

namespace strom::server {

using async::Task;
using kafka::Code;

namespace {

constexpr int16_t kProduceKnowsAbortable = 11;
constexpr int16_t kProduceAddsPartitions = 12;

struct OpenTransactionQuery {
  model::TableBucket bucket;
  model::Producer producer;
};

// The leader decides, because a promotion returns when the leaders know of it.
Status check_not_mirrored(const replica::Replica& replica) {
  if (replica.mirror().number() == 0 || !replica.is_leader()) return {};
  return check_topic_not_mirrored(replica.table());
}

Result<std::shared_ptr<replica::Replica>> writable_replica(TabletShard& shard, const TopicAppend& part) {
  std::shared_ptr<replica::Replica> replica = STROM_TRY(shard.replicas.find_existing(part.bucket));
  STROM_TRY(check_not_mirrored(*replica));
  STROM_TRY(take_room(shard, *replica, part.stored.size()));
  return replica;
}

Result<bool> has_open_transaction(const TabletShard& shard, const OpenTransactionQuery& query) {
  const std::shared_ptr<replica::Replica> replica = STROM_TRY(shard.replicas.find_existing(query.bucket));
  STROM_TRY(check_not_mirrored(*replica));
  if (replica->is_leader()) return replica->transactions().is_open(query.producer);
  return make_error(ErrorCode::kNotLeaderOrFollower, "this server does not lead the partition");
}

Task<Result<bool>> query_open_transaction(TabletShard& shard, OpenTransactionQuery query) {
  return async::ready(has_open_transaction(shard, query));
}

// Producers know few codes in a response to Produce. They retry NOT_ENOUGH_REPLICAS at the same leader.
Error as_produce_error(Error error, int16_t version) {
  const Code code = kafka::code_of(error);
  if (code == Code::kProducerFenced) error.code = kafka::embed(Code::kInvalidProducerEpoch);
  if (code == Code::kTransactionAbortable && version < kProduceKnowsAbortable)
    error.code = kafka::embed(Code::kInvalidTxnState);
  if (code == Code::kConcurrentTransactions || code == Code::kCoordinatorNotAvailable)
    error.code = kafka::embed(Code::kNotEnoughReplicas);
  return error;
}

Status check_transactional_parts(const KafkaCall& call, const std::string& id,
                                 const std::vector<AdmittedAppend*>& parts) {
  STROM_TRY(call.authorize_transactional_id(id, auth::Operation::kWrite));
  for (const AdmittedAppend* part : parts) {
    if (part->producer != parts.front()->producer) {
      return kafka::error(Code::kInvalidProducerIdMapping,
                          "the transactional batches of a request have different producer IDs or epochs");
    }
  }
  return {};
}

}  // namespace

Task<void> admit_to_transaction(const KafkaCall& call, const std::string& transactional_id,
                                std::vector<AdmittedAppend>& parts) {
  const bool adds = call.header.version >= kProduceAddsPartitions;
  std::vector<AdmittedAppend*> transactional;
  std::vector<OpenTransactionQuery> queries;
  for (AdmittedAppend& part : parts) {
    if (!part.producer) continue;
    part.starts_at_zero = adds;
    transactional.push_back(&part);
    queries.push_back({part.bucket, *part.producer});
  }
  if (transactional.empty()) co_return;
  if (const Status valid = check_transactional_parts(call, transactional_id, transactional); !valid.ok()) {
    for (AdmittedAppend* part : transactional) part->admission = valid;
    co_return;
  }
  kafka::TransactionJoin join{
      .transactional_id = transactional_id, .producer = queries[0].producer, .adds = adds};
  const auto is_open =
      co_await on_owners(call.services(), call.context, std::move(queries), query_open_transaction);
  std::vector<AdmittedAppend*> joining;
  for (size_t i = 0; i < is_open.size(); ++i) {
    if (!is_open[i].ok()) {
      transactional[i]->admission = is_open[i].error();
    } else if (!*is_open[i]) {
      joining.push_back(transactional[i]);
      join.participants.buckets.insert(transactional[i]->bucket);
    }
  }
  if (joining.empty()) co_return;
  const auto number = co_await join_transaction(call.services(), std::move(join), call.context.deadline);
  for (AdmittedAppend* part : joining) {
    if (number.ok()) {
      part->number = *number;
    } else {
      part->admission = as_produce_error(number.error(), call.header.version);
    }
  }
}

Task<Result<replica::AppendAnswer>> append_to_topic(TabletShard& shard, TopicAppend part) {
  const auto replica = writable_replica(shard, part);
  if (!replica.ok()) return async::ready<Result<replica::AppendAnswer>>(replica.error());
  return (*replica)->append_to_topic(std::move(part.stored), part.terms.acks, part.terms.deadline,
                                     may_resume(part.rank, (*replica)->leader_epoch()));
}

Task<Result<replica::AppendAnswer>> append_admitted(TabletShard& shard, AdmittedAppend part) {
  if (!part.producer)
    return append_to_topic(shard, {part.bucket, std::move(part.stored), part.terms, part.rank});
  if (!part.admission.ok()) return async::ready<Result<replica::AppendAnswer>>(part.admission.error());
  const auto replica = writable_replica(shard, part);
  if (!replica.ok()) return async::ready<Result<replica::AppendAnswer>>(replica.error());
  return (*replica)->transactions().append({.stored = std::move(part.stored),
                                            .number = part.number,
                                            .acks = part.terms.acks,
                                            .deadline = part.terms.deadline,
                                            .may_resume = may_resume(part.rank, (*replica)->leader_epoch()),
                                            .starts_at_zero = part.starts_at_zero});
}

}  // namespace strom::server
