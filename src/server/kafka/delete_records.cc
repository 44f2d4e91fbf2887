// DeleteRecords. Each partition's leader checks the offset against its last stable offset, and the
// coordinator then stores the new start offsets of a topic in one commit. Retention removes the segments
// later.
#include "kafka/messages/delete_records.h"

#include "async/join.h"
#include "rpc/proto/topic.pb.h"
#include "rpc/typed.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/mirrored_topics.h"
#include "server/kafka/requests.h"
#include "server/kafka/topic_admin.h"

namespace strom::server {

using async::Task;
using kafka::DeleteRecordsRequest;
using kafka::DeleteRecordsResponse;

namespace {

constexpr size_t kDeletionChecksAtOnce = 64;

struct CheckedDeletion {
  model::Offset wanted;
  model::Offset start;  // after the deletion
  model::LeaderEpoch leader_epoch;
  bool raises_start = false;
};

Task<Result<CheckedDeletion>> check_deletion_at_leader(TabletShard& shard, model::TableBucket bucket,
                                                       int64_t offset) {
  const auto replica = STROM_CO_TRY(shard.replicas.find(bucket));
  STROM_CO_TRY(co_await replica->catch_up());
  const model::Offset end = replica->readable_end();
  const model::LeaderEpoch epoch = replica->leader_epoch();
  const model::Offset wanted = offset == DeleteRecordsRequest::kHighWatermark ? end : model::Offset(offset);
  if (wanted < model::Offset(0) || wanted > end)
    co_return kafka::error(kafka::Code::kOffsetOutOfRange, "invalid offset {}; expected 0 to {}, or -1",
                           offset, end);
  const model::Offset stored = STROM_CO_TRY(co_await replica->tiers().start());
  const model::Offset deleted = replica->table().options.topic.start_offset(bucket.bucket);
  // An offset that retention has passed here is stored too, because another replica may have kept more.
  co_return CheckedDeletion{.wanted = wanted,
                            .start = std::max({stored, deleted, wanted}),
                            .leader_epoch = epoch,
                            .raises_start = wanted > deleted};
}

Task<Result<CheckedDeletion>> check_deletion(const KafkaCall& call, const Result<Topic>& topic,
                                             DeleteRecordsRequest::Partition partition) {
  if (!topic.ok()) co_return topic.error();
  const model::TableBucket bucket = STROM_CO_TRY(topic->partition(partition.index));
  STROM_CO_TRY(check_topic_not_mirrored(*topic->table));
  const model::TopicOptions& options = topic->table->options.topic;
  if (options.compacts && !options.deletes)
    co_return kafka::error(kafka::Code::kPolicyViolation, "the cleanup.policy of topic {} lacks delete",
                           topic->name);
  Services& services = call.services();
  co_return co_await services.tablet(
      services.owner(bucket),
      [bucket, offset = partition.offset](TabletShard& shard) {
        return check_deletion_at_leader(shard, bucket, offset);
      },
      Services::stopping);
}

Task<Status> commit_start_offsets(const KafkaCall& call, const Topic& topic,
                                  proto::DeleteRecordsRequest request) {
  request.set_table_id(topic.table->table_id.value);
  model::StartOffsets offsets;
  for (const proto::PbStartOffset& start : request.buckets())
    offsets[model::BucketId(start.bucket_id())] = model::Offset(start.offset());
  const auto committed = co_await rpc::call<rpc::ApiKey::kDeleteRecords>(
      call.shard.coordinator(), std::move(request), call.context.deadline);
  Status outcome = committed.ok() ? Status() : Status(committed.error());
  call.audit({{"topic", topic.name}, {"offsets", model::format_start_offsets(offsets)}}, outcome);
  // Clients retry this request only after the errors of a partition.
  if (outcome.code() == ErrorCode::kNotCoordinatorLeader)
    co_return Error{ErrorCode::kNotLeaderOrFollower, outcome.error().message};
  co_return outcome;
}

Task<DeleteRecordsResponse::Topic> delete_topic_records(const KafkaCall& call,
                                                        const DeleteRecordsRequest::Topic& wanted) {
  const Result<Topic> topic = topic_to_change(call, wanted.name);
  const auto check = [&](DeleteRecordsRequest::Partition partition) {
    return check_deletion(call, topic, partition);
  };
  const std::vector<Result<CheckedDeletion>> checked =
      co_await async::for_each(call.services().loop(), wanted.partitions, kDeletionChecksAtOnce, check);
  proto::DeleteRecordsRequest request;
  for (size_t i = 0; i < checked.size(); ++i) {
    if (!checked[i].ok() || !checked[i]->raises_start) continue;
    proto::PbStartOffset& start = *request.add_buckets();
    start.set_bucket_id(wanted.partitions[i].index);
    start.set_offset(checked[i]->wanted.value);
    start.set_leader_epoch(checked[i]->leader_epoch.value);
  }
  Status committed;
  if (request.buckets_size() > 0) committed = co_await commit_start_offsets(call, *topic, std::move(request));
  DeleteRecordsResponse::Topic result{.name = wanted.name};
  for (size_t i = 0; i < checked.size(); ++i) {
    DeleteRecordsResponse::Partition partition{.index = wanted.partitions[i].index,
                                               .error = kafka::code_of(checked[i].code())};
    if (checked[i].ok() && checked[i]->raises_start) partition.error = kafka::code_of(committed.code());
    if (partition.error == kafka::Code::kNone) partition.start_offset = checked[i]->start.value;
    result.partitions.push_back(partition);
  }
  co_return result;
}

Task<Result<DeleteRecordsResponse>> handle_delete_records(KafkaCall call, DeleteRecordsRequest request) {
  size_t resources = request.topics.size();
  for (const DeleteRecordsRequest::Topic& topic : request.topics) resources += topic.partitions.size();
  STROM_CO_TRY(co_await begin_admin_request(call, resources));
  DeleteRecordsResponse response;
  for (const DeleteRecordsRequest::Topic& topic : request.topics)
    response.topics.push_back(co_await delete_topic_records(call, topic));
  co_return response;
}

}  // namespace

void serve_kafka_delete_records(KafkaShard& shard) {
  shard.dispatcher.on<DeleteRecordsRequest>(handle_delete_records);
}

}  // namespace strom::server
