// ListOffsets: the start of partitions, their high watermark, or their first record at a time.
#include "kafka/messages/list_offsets.h"

#include "async/join.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/partition_errors.h"
#include "server/kafka/partition_reader.h"
#include "server/kafka/requests.h"
#include "server/tablet/buckets.h"

namespace strom::server {

using async::Task;
using kafka::ListOffsetsRequest;
using kafka::ListOffsetsResponse;

namespace {

// This bounds the memory of searches by time, each of which reads a megabyte or one batch at a time.
constexpr size_t kConcurrentOffsetQueries = 16;
// Clients give up after 30 s by default, and their searches must not pile up.
constexpr async::Duration kSearchTimeout = std::chrono::seconds(25);

struct OffsetQuery {
  model::TableBucket bucket;
  int64_t timestamp = 0;
  async::Instant deadline;
};

Task<Result<kafka::TimedOffset>> query_offset(TabletShard& shard, OffsetQuery query) {
  const auto replica = STROM_CO_TRY(shard.replicas.find(query.bucket));
  if (replica->loop().now() >= query.deadline)
    co_return make_error(ErrorCode::kRequestTimeOut, "timed out before reading bucket {}", query.bucket);
  STROM_CO_TRY(co_await replica->catch_up());
  kafka::TimedOffset found{replica->high_watermark(), model::kNoTimestamp};
  if (query.timestamp == kafka::kLatestTimestamp) co_return found;
  if (query.timestamp == kafka::kEarliestTimestamp) {
    found.offset = STROM_CO_TRY(co_await partition_start(*replica));
    co_return found;
  }
  if (query.timestamp < 0)
    co_return kafka::error(kafka::Code::kUnsupportedVersion,
                           "timestamp {} is not supported; expected -2, -1 or a time", query.timestamp);
  auto record = co_await offset_at_time(shard, *replica, model::Timestamp(query.timestamp), query.deadline);
  // Retention has overtaken the search, so the client should ask again.
  if (record.code() == ErrorCode::kLogOffsetOutOfRange)
    co_return Error{ErrorCode::kNotLeaderOrFollower, record.error().message};
  if (!record.ok()) co_return std::move(record).error();
  co_return record->value_or(kafka::TimedOffset{model::Offset(-1), model::kNoTimestamp});
}

Task<Result<ListOffsetsResponse>> list_partition_offsets(PartitionErrors& errors, KafkaCall call,
                                                         ListOffsetsRequest request) {
  using Query = Result<OffsetQuery>;
  const async::Instant deadline = call.services().loop().now() + kSearchTimeout;
  std::vector<Query> queries;
  for (const ListOffsetsRequest::Topic& asked : request.topics) {
    const Result<Topic> topic = call.topic(asked.name);
    for (const ListOffsetsRequest::Partition& partition : asked.partitions) {
      const Result<model::TableBucket> bucket =
          topic.ok() ? topic->partition(partition.index) : topic.error();
      queries.push_back(bucket.ok() ? Query(OffsetQuery{*bucket, partition.timestamp, deadline})
                                    : bucket.error());
    }
  }
  const auto start = [&call](const Query& query) {
    if (!query.ok()) return async::ready<Result<kafka::TimedOffset>>(query.error());
    return on_owner(call.services(), call.context, *query, query_offset);
  };
  const auto results =
      co_await async::for_each(call.services().loop(), std::move(queries), kConcurrentOffsetQueries, start);
  auto result = results.begin();
  ListOffsetsResponse response;
  for (const ListOffsetsRequest::Topic& asked : request.topics) {
    ListOffsetsResponse::Topic& topic = response.topics.emplace_back(ListOffsetsResponse::Topic{asked.name});
    for (const ListOffsetsRequest::Partition& partition : asked.partitions) {
      const Result<kafka::TimedOffset>& found = *result++;
      if (found.ok()) {
        topic.partitions.push_back(
            {partition.index, kafka::Code::kNone, found->timestamp.value, found->offset.value});
      } else {
        topic.partitions.push_back(
            {partition.index, errors.report(call, asked.name, partition.index, found.error())});
      }
    }
  }
  co_return response;
}

}  // namespace

void serve_kafka_list_offsets(KafkaShard& shard) {
  auto errors = std::make_shared<PartitionErrors>(shard, kafka::ApiKey::kListOffsets, 3);
  shard.dispatcher.on<ListOffsetsRequest>([errors](KafkaCall call, ListOffsetsRequest request) {
    return list_partition_offsets(*errors, std::move(call), std::move(request));
  });
}

}  // namespace strom::server
