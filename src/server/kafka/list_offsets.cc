// ListOffsets: the start of partitions, their end, the bounds of their tiers, or a record by its timestamp.
#include "kafka/messages/list_offsets.h"

#include <map>

#include "async/join.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/leader_epochs.h"
#include "server/kafka/partition_errors.h"
#include "server/kafka/partition_reader.h"
#include "server/kafka/requests.h"
#include "server/kafka/table_reader.h"
#include "server/tablet/buckets.h"
#include "server/tablet/record_times.h"

namespace strom::server {

using async::Task;
using kafka::ListOffsetsRequest;
using kafka::ListOffsetsResponse;
using model::Offset;

namespace {

// This bounds the memory of searches by time, each of which reads a megabyte or one batch at a time.
constexpr size_t kConcurrentOffsetQueries = 16;
constexpr Offset kNoListedOffset{-1};

using FoundRecord = Result<std::optional<kafka::TimedOffset>>;

struct OffsetQuery {
  model::TableBucket bucket;
  ListOffsetsRequest::Partition asked;
  bool reads_committed = false;
  async::Instant deadline;
};

Status check_listed_timestamp(int64_t timestamp, int16_t version) {
  const int64_t lowest = version >= 11  ? kafka::kEarliestPendingUploadTimestamp
                         : version >= 9 ? kafka::kLatestTieredTimestamp
                         : version == 8 ? kafka::kEarliestLocalTimestamp
                         : version == 7 ? kafka::kMaxTimestamp
                                        : kafka::kEarliestTimestamp;
  if (timestamp >= lowest) return {};
  return kafka::error(kafka::Code::kUnsupportedVersion,
                      "timestamp {} is not supported in version {}; expected at least {}", timestamp, version,
                      lowest);
}

// The base of a compacted topic counts as local on a server that uploads nothing else.
Task<Result<Offset>> tier_bound(replica::Replica& replica, int64_t which) {
  const Offset start = STROM_CO_TRY(co_await partition_start(replica));
  if (which == kafka::kEarliestTimestamp) co_return start;
  const bool is_tiered = replica.tiers().store() != nullptr && replica.tiers().store()->uploads();
  if (which == kafka::kEarliestLocalTimestamp)
    co_return is_tiered ? std::max(start, replica.log().start_offset()) : start;
  if (!is_tiered) co_return kNoListedOffset;
  const auto uploaded = STROM_CO_TRY(co_await replica.tiers().remote());
  const Offset end = uploaded->manifest.copied_end;
  if (which == kafka::kLatestTieredTimestamp) co_return std::max(end - 1, kNoListedOffset);
  co_return std::max(end, start);
}

// A table's rows have their commit time, so the last batch has the highest.
Task<FoundRecord> newest_table_row(replica::Replica& replica) {
  const Offset end = replica.high_watermark();
  const Offset start = STROM_CO_TRY(co_await partition_start(replica));
  if (start >= end) co_return std::optional<kafka::TimedOffset>();
  const log::ReadRequest request{.from = end - 1, .upper_bound = end, .max_bytes = 1};
  const log::ReadResult read = STROM_CO_TRY(co_await replica.tiers().read(request));
  const auto last = STROM_CO_TRY(format::LogBatchHeader::parse(read.records.view()));
  co_return co_await table_offset_at_time(replica, last.commit_timestamp);
}

Task<FoundRecord> find_listed_record(TabletShard& shard, const std::shared_ptr<replica::Replica>& replica,
                                     const OffsetQuery& query) {
  std::optional<model::Timestamp> at_least;
  if (query.asked.timestamp != kafka::kMaxTimestamp) at_least.emplace(query.asked.timestamp);
  if (!replica->table().is_topic())
    return at_least ? table_offset_at_time(*replica, *at_least) : newest_table_row(*replica);
  return search_record_times(replica, shard.kafka->services.runtime().pool(), at_least,
                             {query.deadline, &shard.kafka->scope.stop_source()});
}

Task<Result<ListOffsetsResponse::Partition>> query_offset(TabletShard& shard, OffsetQuery query) {
  const auto replica = STROM_CO_TRY(shard.replicas.find(query.bucket));
  if (replica->loop().now() >= query.deadline)
    co_return make_error(ErrorCode::kRequestTimeOut, "timed out before reading bucket {}", query.bucket);
  STROM_CO_TRY(check_leader_epoch(*replica, query.asked.leader_epoch));
  STROM_CO_TRY(co_await replica->catch_up());
  const Offset end = query.reads_committed ? replica->readable_end() : replica->high_watermark();
  const int64_t timestamp = query.asked.timestamp;
  kafka::TimedOffset found{end, model::kNoTimestamp};
  if (timestamp >= 0 || timestamp == kafka::kMaxTimestamp) {
    const FoundRecord record = co_await find_listed_record(shard, replica, query);
    // Retention has overtaken the search, so the client should ask again.
    if (record.code() == ErrorCode::kLogOffsetOutOfRange)
      co_return Error{ErrorCode::kNotLeaderOrFollower, record.error().message};
    if (!record.ok()) co_return record.error();
    found = record->value_or(found);
    if (found.offset >= end) found = {kNoListedOffset, model::kNoTimestamp};
  } else if (timestamp != kafka::kLatestTimestamp) {
    found.offset = STROM_CO_TRY(co_await tier_bound(*replica, timestamp));
  }
  const model::LeaderEpoch epoch = found.offset == kNoListedOffset
                                       ? model::LeaderEpoch(-1)
                                       : replica->epoch_start().epoch_of(found.offset);
  co_return ListOffsetsResponse::Partition{query.asked.index, kafka::Code::kNone, found.timestamp.value,
                                           found.offset.value, epoch.value};
}

std::vector<Result<OffsetQuery>> offset_queries(const KafkaCall& call, const ListOffsetsRequest& request) {
  async::Duration timeout = kRecordSearchTimeout;
  if (request.timeout_ms > 0) timeout = std::min<async::Duration>(timeout, Millis(request.timeout_ms));
  const async::Instant deadline = call.services().loop().now() + timeout;
  std::map<std::pair<std::string_view, int32_t>, int> counts;
  for (const ListOffsetsRequest::Topic& asked : request.topics) {
    for (const ListOffsetsRequest::Partition& partition : asked.partitions)
      ++counts[{asked.name, partition.index}];
  }
  std::vector<Result<OffsetQuery>> queries;
  for (const ListOffsetsRequest::Topic& asked : request.topics) {
    const Result<Topic> topic = call.topic(asked.name);
    const auto query_of = [&](const ListOffsetsRequest::Partition& partition) -> Result<OffsetQuery> {
      if (!topic.ok()) return topic.error();
      if (counts[{asked.name, partition.index}] > 1)
        return kafka::error(kafka::Code::kInvalidRequest, "duplicate partition {}", partition.index);
      STROM_TRY(check_listed_timestamp(partition.timestamp, call.header.version));
      const model::TableBucket bucket = STROM_TRY(topic->partition(partition.index));
      return OffsetQuery{bucket, partition, request.isolation_level != 0, deadline};
    };
    for (const ListOffsetsRequest::Partition& partition : asked.partitions)
      queries.push_back(query_of(partition));
  }
  return queries;
}

Task<Result<ListOffsetsResponse>> list_partition_offsets(PartitionErrors& errors, KafkaCall call,
                                                         ListOffsetsRequest request) {
  const auto start = [&call](const Result<OffsetQuery>& query) {
    if (!query.ok()) return async::ready<Result<ListOffsetsResponse::Partition>>(query.error());
    return on_owner(call.services(), call.context, *query, query_offset);
  };
  const auto results = co_await async::for_each(call.services().loop(), offset_queries(call, request),
                                                kConcurrentOffsetQueries, start);
  auto result = results.begin();
  ListOffsetsResponse response;
  for (const ListOffsetsRequest::Topic& asked : request.topics) {
    ListOffsetsResponse::Topic& topic = response.topics.emplace_back(ListOffsetsResponse::Topic{asked.name});
    for (const ListOffsetsRequest::Partition& partition : asked.partitions) {
      const Result<ListOffsetsResponse::Partition>& found = *result++;
      if (found.ok()) {
        topic.partitions.push_back(*found);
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
