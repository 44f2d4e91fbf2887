// OffsetForLeaderEpoch: where an epoch of each partition ends. See model/leader_epochs.h.
#include "kafka/messages/offset_for_leader_epoch.h"

#include <algorithm>

#include "replica/mirrored_log.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/leader_epochs.h"
#include "server/kafka/partition_errors.h"
#include "server/kafka/requests.h"
#include "server/tablet/buckets.h"

namespace strom::server {

using async::Task;
using kafka::OffsetForLeaderEpochRequest;
using kafka::OffsetForLeaderEpochResponse;

namespace {

using EpochEnd = OffsetForLeaderEpochResponse::Partition;

struct EpochQuery {
  model::TableBucket bucket;
  OffsetForLeaderEpochRequest::Partition asked;
};

// Returns -1 if the epoch is unknown. A mirrored offset has the same record in every epoch, and a consumer
// may have read it in an epoch of the source, so no epoch ends before the mirrored records do.
model::Offset end_of_epoch(const replica::Replica& replica, model::LeaderEpoch epoch) {
  model::Offset end(-1);
  if (epoch == replica.leader_epoch()) end = replica.log().end_offset();
  if (epoch < replica.leader_epoch()) end = replica.epochs().end_of(epoch);
  if (!replica.table().is_topic()) return end;
  if (replica.mirror().number() != 0) return model::Offset(INT64_MAX);
  const model::Offset mirrored = replica::MirroredRange::of(replica.log().sources()).end;
  return mirrored > model::Offset(0) ? std::max(end, mirrored) : end;
}

Task<Result<EpochEnd>> query_epoch_end(TabletShard& shard, EpochQuery query) {
  const auto replica = STROM_CO_TRY(shard.replicas.find(query.bucket));
  STROM_CO_TRY(check_leader_epoch(*replica, query.asked.current_leader_epoch));
  if (!replica->is_leader())
    co_return make_error(ErrorCode::kNotLeaderOrFollower, "this server is not the leader of bucket {}",
                         query.bucket);
  const model::LeaderEpoch epoch(query.asked.leader_epoch);
  EpochEnd end{.index = query.asked.index};
  if (epoch.value < 0) co_return end;
  end.end_offset = end_of_epoch(*replica, epoch).value;
  if (end.end_offset >= 0) end.leader_epoch = epoch.value;
  co_return end;
}

Task<Result<OffsetForLeaderEpochResponse>> list_epoch_ends(PartitionErrors& errors, KafkaCall call,
                                                           OffsetForLeaderEpochRequest request) {
  OffsetForLeaderEpochResponse response;
  std::vector<EpochQuery> queries;
  std::vector<std::pair<size_t, size_t>> places;  // of the queries in the response
  for (const OffsetForLeaderEpochRequest::Topic& asked : request.topics) {
    const Result<Topic> topic = call.topic(asked.name);
    auto& ends = response.topics.emplace_back(OffsetForLeaderEpochResponse::Topic{asked.name}).partitions;
    for (const OffsetForLeaderEpochRequest::Partition& partition : asked.partitions) {
      const Result<model::TableBucket> bucket =
          topic.ok() ? topic->partition(partition.index) : topic.error();
      ends.push_back({.index = partition.index});
      if (!bucket.ok()) {
        ends.back().error = errors.report(call, asked.name, partition.index, bucket.error());
        continue;
      }
      queries.push_back({*bucket, partition});
      places.emplace_back(response.topics.size() - 1, ends.size() - 1);
    }
  }
  const auto found = co_await on_owners(call.services(), call.context, std::move(queries), query_epoch_end);
  for (size_t i = 0; i < found.size(); ++i) {
    OffsetForLeaderEpochResponse::Topic& topic = response.topics[places[i].first];
    EpochEnd& end = topic.partitions[places[i].second];
    if (found[i].ok()) {
      end = *found[i];
    } else {
      end.error = errors.report(call, topic.name, end.index, found[i].error());
    }
  }
  co_return response;
}

}  // namespace

void serve_kafka_offset_for_leader_epoch(KafkaShard& shard) {
  auto errors = std::make_shared<PartitionErrors>(shard, kafka::ApiKey::kOffsetForLeaderEpoch, 0);
  shard.dispatcher.on<OffsetForLeaderEpochRequest>(
      [errors](KafkaCall call, OffsetForLeaderEpochRequest request) {
        return list_epoch_ends(*errors, std::move(call), std::move(request));
      });
}

}  // namespace strom::server
