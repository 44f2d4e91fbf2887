// OffsetCommit and TxnOffsetCommit: store a group's offsets on all in-sync replicas, the latter as pending
// until its transaction ends. Both also need READ on each topic, and the latter WRITE on its transactional
// ID.
#include "kafka/group/offset_messages.h"
#include "server/core/confirm_write.h"
#include "server/kafka/group_calls.h"
#include "server/kafka/requests.h"
#include "server/transactions/transaction_calls.h"

namespace strom::server {

using async::Task;
using kafka::Code;

namespace {

Result<kafka::OffsetUpdate> offset_update_of(const Result<Topic>& topic,
                                             kafka::OffsetCommitRequest::Partition partition) {
  if (!topic.ok()) return topic.error();
  const model::TableBucket bucket = STROM_TRY(topic->partition(partition.index));
  std::string metadata = std::move(partition.metadata).value_or("");
  if (metadata.size() > kafka::kMaxOffsetMetadataBytes)
    return kafka::error(Code::kOffsetMetadataTooLarge, "the offset's metadata is too large");
  return kafka::OffsetUpdate{
      bucket,
      {model::Offset(partition.offset), model::LeaderEpoch(partition.leader_epoch), std::move(metadata)}};
}

// Returns the valid updates, and lists each partition in `outcomes`.
template <class Asked>
std::vector<kafka::OffsetUpdate> offset_updates_of(const KafkaCall& call, const Result<GroupCall>& target,
                                                   std::vector<Asked>& topics,
                                                   std::vector<kafka::TopicOutcome>& outcomes) {
  std::vector<kafka::OffsetUpdate> updates;
  for (Asked& asked : topics) {
    const Result<Topic> topic = target.ok() ? call.topic(asked.name, auth::Operation::kRead) : target.error();
    auto& partitions = outcomes.emplace_back(kafka::TopicOutcome{asked.name}).partitions;
    for (kafka::OffsetCommitRequest::Partition& partition : asked.partitions) {
      auto& outcome = partitions.emplace_back(kafka::TopicOutcome::Partition{partition.index});
      auto update = offset_update_of(topic, std::move(partition));
      outcome.error = kafka::code_of(update.code());
      if (update.ok()) updates.push_back(*std::move(update));
    }
  }
  return updates;
}

void replace_offset_outcomes(std::vector<kafka::TopicOutcome>& outcomes, Code from, Code to) {
  for (kafka::TopicOutcome& topic : outcomes) {
    for (auto& partition : topic.partitions) {
      if (partition.error == from) partition.error = to;
    }
  }
}

Task<Result<Code>> commit_plain_offsets(GroupCall target, const std::string& group, kafka::MemberClaim claim,
                                        std::vector<kafka::OffsetUpdate> updates) {
  if (!(co_await confirm_write(target.services)).ok()) co_return Code::kCoordinatorNotAvailable;
  STROM_CO_TRY(co_await admit_group_id(target, group));
  auto commit = [group, claim = std::move(claim), updates = std::move(updates)](
                    kafka::GroupSet& groups, kafka::GroupTime now) mutable {
    return groups.commit(group, claim, std::move(updates), now);
  };
  co_return co_await on_groups(target, std::move(commit));
}

Task<Result<kafka::OffsetCommitResponse>> handle_offset_commit(KafkaCall call,
                                                               kafka::OffsetCommitRequest request) {
  const auto target = group_call(call, request.group, GroupConsistency::kConfirmed);
  kafka::OffsetCommitResponse response;
  auto updates = offset_updates_of(call, target, request.topics, response.topics);
  if (updates.empty()) co_return response;
  kafka::MemberClaim claim{request.member, request.instance, kafka::Generation(request.generation)};
  claim.knows_epochs = call.header.version >= 9;
  const auto committed =
      co_await commit_plain_offsets(*target, request.group, std::move(claim), std::move(updates));
  replace_offset_outcomes(response.topics, Code::kNone, group_code(committed));
  co_return response;
}

Task<Result<Code>> commit_transactional_offsets(GroupCall target,
                                                const kafka::TxnOffsetCommitRequest& request, int16_t version,
                                                std::vector<kafka::OffsetUpdate> updates) {
  if (!(co_await confirm_write(target.services)).ok()) co_return Code::kCoordinatorNotAvailable;
  STROM_CO_TRY(co_await admit_group_id(target, request.group));
  kafka::GroupAdmission admission{
      .transactional_id = request.transactional_id,
      .producer = {request.producer_id, request.producer_epoch},
      .asked = std::chrono::duration_cast<Millis>(async::Duration(target.services.loop().now().ns))};
  kafka::TransactionJoin join{request.transactional_id, admission.producer};
  join.participants.groups.insert(request.group);
  join.adds = version >= 5;
  admission.number =
      STROM_CO_TRY(co_await join_transaction(target.services, std::move(join), target.deadline));
  const kafka::MemberClaim claim{request.member, request.instance, kafka::Generation(request.generation)};
  auto commit = [group = request.group, claim, admission = std::move(admission),
                 updates = std::move(updates)](kafka::GroupSet& groups, kafka::GroupTime now) mutable {
    return groups.commit_pending(group, claim, admission, std::move(updates), now);
  };
  co_return co_await on_groups(target, std::move(commit));
}

Task<Result<kafka::TxnOffsetCommitResponse>> handle_txn_offset_commit(KafkaCall call,
                                                                      kafka::TxnOffsetCommitRequest request) {
  const int16_t version = call.header.version;
  const Status allowed = call.authorize_transactional_id(request.transactional_id, auth::Operation::kWrite);
  const Result<GroupCall> target =
      allowed.ok() ? group_call(call, request.group, GroupConsistency::kConfirmed) : allowed.error();
  kafka::TxnOffsetCommitResponse response;
  auto updates = offset_updates_of(call, target, request.topics, response.topics);
  if (!updates.empty()) {
    Code code =
        group_code(co_await commit_transactional_offsets(*target, request, version, std::move(updates)));
    if (code == Code::kProducerFenced) code = Code::kInvalidProducerEpoch;
    if (code == Code::kTransactionAbortable && version < 4) code = Code::kInvalidTxnState;
    replace_offset_outcomes(response.topics, Code::kNone, code);
  }
  // The clients of these versions do not retry the first code.
  if (version < 2)
    replace_offset_outcomes(response.topics, Code::kCoordinatorLoadInProgress,
                            Code::kCoordinatorNotAvailable);
  co_return response;
}

}  // namespace

void serve_kafka_offset_commit(KafkaShard& shard) {
  shard.dispatcher.on<kafka::OffsetCommitRequest>(handle_offset_commit);
}

void serve_kafka_txn_offset_commit(KafkaShard& shard) {
  shard.dispatcher.on<kafka::TxnOffsetCommitRequest>(handle_txn_offset_commit);
}

}  // namespace strom::server
